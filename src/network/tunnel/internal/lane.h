// Lane is what a Stream and its Tunnel share: the queues and the credit of both directions. Either
// may go first. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rt/loop.h"
#include "rt/net.h"
#include "rt/sync.h"
#include "tunnel/repeats.h"

namespace moldau::tunnel {

class Tunnel;

struct Lane : std::enable_shared_from_this<Lane> {
  explicit Lane(rt::Loop& owner) : loop(&owner), changed(owner), delivery(*this) {}
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;
  ~Lane();

  struct Outgoing {
    Piece piece;
    bool ends_frame = false;
  };
  // Completes `receiving` after the tunnel has handed over all that it has read.
  struct Delivery : rt::Job {
    explicit Delivery(Lane& owner) : Job(&Delivery::deliver), lane(&owner) {}
    static void deliver(Job& job);
    Lane* lane;
  };

  // Whether the tunnel can take something of `out` now.
  [[nodiscard]] bool may_send() const;
  // Removes bytes from the first of `out`.
  base::SharedBytes take_outgoing(std::size_t size);

  void arrive(const base::SharedBytes& bytes);
  // Removes bytes from the first of `in`, and gives credit for them.
  base::SharedBytes take_incoming(std::size_t size);
  std::size_t read(base::MutableBytes into);
  // False when the operation has to wait.
  bool try_receive(rt::NetOperation& operation);
  void drop_incoming();

  void wake(std::uint64_t request);
  // The tunnel has let go of the lane.
  void end(std::string_view why);
  void notify();

  rt::Loop* loop;
  Tunnel* tunnel = nullptr;  // null once the stream has ended
  std::uint32_t id = 0;
  std::string failure;
  rt::Signal changed;

  std::deque<Outgoing> out;
  std::size_t credit = 0;
  bool has_turn = false;  // it is in the tunnel's queue
  bool finishing = false;
  std::uint64_t frames_queued = 0;
  std::uint64_t frames_sent = 0;
  std::uint64_t bytes_sent = 0;

  std::deque<base::SharedBytes> in;
  std::size_t unread = 0;
  std::size_t owed = 0;  // read, and not yet given back as credit
  rt::NetOperation* receiving = nullptr;
  Delivery delivery;

  std::uint64_t woken = 0;    // requests up to this number do not wait
  std::uint64_t patient = 0;  // the request that has `patience`
  std::optional<rt::StopSource> patience;
};

}  // namespace moldau::tunnel
