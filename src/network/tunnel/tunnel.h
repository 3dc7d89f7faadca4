// A Tunnel carries many streams over one connection. Streams take turns in pieces, and each sends
// only what the other end has given it credit for: so the connection is always read, and a stream
// that nobody reads delays no other. Each end sends something every second, and ends a tunnel that
// stays silent. When a tunnel ends, what its streams have not sent or read is dropped. One loop.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "tunnel/messages.h"
#include "tunnel/opening.h"
#include "tunnel/repeats.h"
#include "tunnel/stream.h"
#include "tunnel/tunnel_stats.h"

namespace moldau::tunnel {

inline constexpr base::Duration kPingInterval = std::chrono::seconds(1);
// Counted in pings, not by the clock: a loop that was itself held up does not blame the other end.
inline constexpr std::uint32_t kSilentPingsMax = 6;
inline constexpr std::size_t kTunnelStreamsMax = 16384;
// Of all streams of a tunnel. Beyond it, the stream with the most unread bytes is closed.
inline constexpr std::size_t kTunnelUnreadBytesMax = std::size_t{128} << 20;
// Of messages other than data that the other end has not taken. Beyond it the tunnel ends.
inline constexpr std::size_t kTunnelControlBytesMax = std::size_t{16} << 20;
// A brake holds the tunnel up for so long at most, after each kBrakeStepBytes: what it waits for
// may itself need the tunnel.
inline constexpr base::Duration kBrakeTimeMax = std::chrono::seconds(1);
inline constexpr std::size_t kBrakeStepBytes = std::size_t{1} << 20;

class Outbox;

class Tunnel {
 public:
  // Set at the far end: it takes each stream that the dialler opens.
  using Accept = std::function<void(StreamPtr)>;

  Tunnel(rt::Loop& loop, const Hello& hello, TunnelStats& stats, Accept accept = nullptr);
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;
  ~Tunnel();

  // Before run(): the tunnels that share `unread`, on any loops, have one limit for unread bytes.
  void share_unread_limit(std::atomic<std::size_t>& unread, std::size_t bytes_max) {
    shared_unread_ = &unread;
    shared_unread_max_ = bytes_max;
  }
  // Before run(): while `brakes` says so, the connection is read slowly. That delays all streams,
  // and is for when each of them would have to wait for memory.
  void set_brake(std::function<bool()> brakes) { brakes_ = std::move(brakes); }

  // At the end that dials, also before run(). The stream may have ended already.
  [[nodiscard]] StreamPtr open(const Opening& opening);
  // Returns when the tunnel has ended; the connection is closed then.
  rt::Task<> run(rt::Connection* connection);
  void end(std::string_view why);

  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] std::size_t streams() const { return lanes_.size(); }
  [[nodiscard]] std::size_t ring_bytes() const { return kept_.bytes(); }

 private:
  friend class Stream;
  friend struct Lane;

  [[nodiscard]] bool sends_repeats() const { return accept_ != nullptr && ring_bytes_ > 0; }
  void give_turn(Lane& lane);
  void was_read(Lane& lane, std::size_t bytes);
  void send_wake(const Lane& lane);
  void close(Lane& lane, std::string_view why);

  std::shared_ptr<Lane> add_lane(std::uint32_t id);
  void remove(Lane& lane, std::string_view why);
  void send_control(MessageKind kind, std::uint32_t stream, base::Bytes payload);

  rt::Task<> read_messages();
  rt::Task<> brake();
  void forget_unread(std::size_t bytes);
  void take(const Message& message);
  void take_opening(const Message& message);
  void take_data(Lane& lane, const base::SharedBytes& bytes);
  void take_repeat(Lane& lane, const base::SharedBytes& payload);

  rt::Task<> write_messages();
  void write_plain(Lane& lane, Outbox& out);
  void write_repeatable(Lane& lane, Outbox& out);
  rt::Task<rt::IoResult<void>> send(base::ByteChain bytes);
  rt::Task<> ping();

  rt::Loop* loop_;
  TunnelStats* stats_;
  Accept accept_;
  std::size_t window_bytes_;
  std::size_t ring_bytes_;
  rt::Connection* connection_ = nullptr;
  std::map<std::uint32_t, std::shared_ptr<Lane>> lanes_;
  std::uint32_t last_id_ = 0;
  std::deque<std::shared_ptr<Lane>> turns_;
  base::ByteBuffer control_;
  std::size_t unread_bytes_ = 0;
  std::atomic<std::size_t>* shared_unread_ = nullptr;
  std::size_t shared_unread_max_ = 0;
  std::function<bool()> brakes_;
  std::size_t since_brake_ = 0;  // bytes of data
  SentRing sent_;
  KeptRing kept_;
  std::uint32_t silent_pings_ = 0;
  bool ended_ = false;
  std::string failure_;
  rt::Signal to_write_;
  rt::StopSource stop_;
};

}  // namespace moldau::tunnel
