// Outage is whether a data directory is offline, and why. The first I/O error in it begins the
// outage, as do a file system that takes no writes any more and a sync that fails, for whatever
// reason: then nobody knows what the disk has. A write without space and too many open files pass.
// It lasts until the process ends; until then nothing of the directory is served. Whoever sees an
// error reports it, from any loop; the directory's owner hears of the outage on his. Source:
// storage/.../log/LogDirFailureChannel.java (behaviour).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "rt/loop.h"
#include "storage/error.h"

namespace moldau::storage {

// The cause as it stands for everything in the directory.
[[nodiscard]] Error offline_error(std::string_view directory, const Error& cause);

class Outage {
 public:
  // `path`: of the directory.
  Outage(rt::Loop& owners_loop, std::string path);
  Outage(const Outage&) = delete;
  Outage& operator=(const Outage&) = delete;
  ~Outage();

  // Called once, on the owner's loop. Set before anybody else knows the directory.
  void on_begin(std::function<void()> begun) { begun_ = std::move(begun); }

  void report(const Error& error);
  // For a sync that failed: its error, which is reported.
  [[nodiscard]] std::unexpected<Error> sync_error(std::string_view path, rt::IoError cause);
  // The same result; its error, if there is one, is reported, and the outage stands in its place.
  template <class T>
  [[nodiscard]] Result<T> checked(Result<T> result) {
    if (result) return result;
    report(result.error());
    if (const Error* offline = cause(); offline != nullptr) return std::unexpected(*offline);
    return result;
  }
  // Null while the directory works. In force before report() returns.
  [[nodiscard]] const Error* cause() const;

 private:
  enum class State : std::uint8_t { kNone, kBeginning, kBegun };
  struct Alarm : rt::Job {
    explicit Alarm(Outage& of) : Job(&Alarm::ring), outage(&of) {}
    static void ring(rt::Job& job) {
      const Outage& outage = *static_cast<Alarm&>(job).outage;
      if (outage.begun_) outage.begun_();
    }
    Outage* outage;
  };

  void begin(const Error& error);

  rt::Loop* loop_;
  std::string path_;
  std::function<void()> begun_;
  std::atomic<State> state_{State::kNone};
  Error cause_;  // constant once it has begun
  Alarm alarm_;
};

}  // namespace moldau::storage
