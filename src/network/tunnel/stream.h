// A Stream carries the Kafka frames of one client connection over a tunnel, in order and in both
// directions. Frames are queued whole with send_frame(). They are read whole with next_frame(), or
// as bytes with receive(): that is all of rt::Connection that a Stream serves. It may outlive its
// tunnel. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "rt/net.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "tunnel/opening.h"

namespace moldau::tunnel {

inline constexpr std::size_t kStreamFrameBytesMax = std::size_t{256} << 20;

// Why the far end closes a stream when the client would be better served by another broker.
inline constexpr std::string_view kHandedBack = "the broker hands its clients back";

struct Lane;

class Stream final : public rt::Connection {
 public:
  Stream(std::shared_ptr<Lane> lane, Opening opening);
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  // Closes the stream, unless finish() was called.
  ~Stream() override;

  // Queues a frame, given without its size, and yields its number: 1 for the first.
  std::uint64_t send_frame(const base::ByteChain& frame);
  // The tunnel looks for repeats in frames, so they must not hold a mapping of a file.
  [[nodiscard]] bool reads_frames() const;
  // Waits until the tunnel has taken all that is queued. False when the stream has ended.
  rt::Task<bool> drained();
  // The next frame, without its size. Nothing when the stream has ended. One caller at a time.
  // `fits` is asked with the size before anything is allocated; when it says no, the stream ends.
  rt::Task<std::optional<base::SharedBytes>> next_frame(
      std::function<bool(std::size_t)> fits = nullptr);

  // The requests that were queued so far shall not wait for records, even those still under way.
  void wake();
  // At the far end, for the request of that number: stops at its wake() and when the stream ends.
  // It replaces the token of the request before.
  [[nodiscard]] rt::StopToken patience(std::uint64_t request);

  // Drops what is unsent or unread.
  void close() override { close_because({}); }
  // The same; the other end gets the clause as its failure().
  void close_because(std::string_view why);
  // Sends what is queued, then closes. Nothing can be read afterwards.
  void finish();

  [[nodiscard]] bool ended() const;
  // A clause; empty while the stream is open, and when either end has just closed it.
  [[nodiscard]] const std::string& failure() const;
  // Once the stream has ended: a frame with a higher number cannot have been served.
  [[nodiscard]] std::uint64_t frames_sent() const;
  [[nodiscard]] std::uint64_t bytes_sent() const;
  [[nodiscard]] const Opening& opening() const { return opening_; }

  [[nodiscard]] const rt::Endpoint& peer() const override { return opening_.peer; }
  [[nodiscard]] const rt::Endpoint& local() const override { return opening_.advertised; }
  [[nodiscard]] bool submit(rt::NetOperation& operation) override;
  void abandon(rt::NetOperation& operation) override;

 private:
  // False when the stream ends first.
  rt::Task<bool> read_all(base::MutableBytes into);

  std::shared_ptr<Lane> lane_;
  Opening opening_;
};
using StreamPtr = std::unique_ptr<Stream>;

}  // namespace moldau::tunnel
