// DiskProbe notices a disk that hangs without returning an error. Once a second it writes and syncs
// one sector of the file moldau.probe in each log directory. It ignores I/O errors, which the
// storage layer meets in its own files. It lives on loop 0.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "base/time.h"
#include "rt/disk.h"
#include "rt/scope.h"
#include "storage/data_directory.h"

namespace moldau::broker {

inline constexpr base::Duration kDiskProbeTick = std::chrono::milliseconds(250);
// The node reports a disk to its operator once a write has hung for this long.
inline constexpr base::Duration kDiskStallNotice = std::chrono::seconds(3);

class DiskProbe {
 public:
  explicit DiskProbe(rt::Loop& loop) : scope_(loop) {}

  void add(const storage::DataDirectory& directory);
  // Call this every kDiskProbeTick. Stalls are measured in ticks, so a process that was paused does
  // not blame its disk.
  void tick();
  // Waits for the writes in flight.
  rt::Task<> stop();

  // Returns the duration of the probe write in flight or of the previous one, whichever is longer.
  // So a disk counts as healthy again only after a fast write.
  [[nodiscard]] base::Duration stall_of(const storage::DataDirectory& directory) const;
  [[nodiscard]] base::Duration longest_stall() const;
  [[nodiscard]] std::vector<std::string> stalled_paths() const;

 private:
  struct Probed {
    const storage::DataDirectory* directory = nullptr;
    rt::FileRef file;
    bool writing = false;
    bool logged = false;
    base::Duration since_write{};  // The time since the last write began.
    base::Duration last_took{};

    [[nodiscard]] base::Duration stall() const;
  };

  rt::Task<> write(Probed* probed);

  std::list<Probed> probed_;
  rt::Scope scope_;  // This member is last, because its tasks use the members above.
};

}  // namespace moldau::broker
