// A Seat is what one connection, or one stream of a tunnel, takes of the limits on connections.
// Until a login gives the seat to a principal or a node, the connection is a "stranger", and may be
// closed to make room for others. One loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/pool_reserve.h"
#include "rt/stop.h"

namespace moldau::broker {

// The value of a limit that is not set. Admissions uses the same value.
inline constexpr std::size_t kNoSeatLimit = std::numeric_limits<std::int32_t>::max();

// The usage of one limit on connections. Any loop.
struct SeatPool {
  std::atomic<std::size_t> taken = 0;
  std::atomic<std::size_t> owned = 0;  // the part of `taken` that belongs to principals or nodes
  base::PoolReserve reserve;
};

class Seat;
// The seats of one pool on one loop that have not logged in yet, by client address, oldest first.
struct Strangers {
  std::map<std::string, std::list<Seat*>> by_address;
  std::size_t count = 0;
};
using StrangersByPool = std::map<const SeatPool*, Strangers>;

// This many connections may be logging in on a loop at a time, however full a pool is.
inline constexpr std::size_t kStrangersSpared = 8;

class Seat {
 public:
  Seat() = default;
  Seat(const Seat&) = delete;
  Seat& operator=(const Seat&) = delete;
  ~Seat();

  // Counts this connection in a pool without checking `max`, for a limit that other code enforces.
  void count_in(SeatPool& pool, std::size_t max);
  // Takes `units` of the pool for this connection, or returns false if it is full. `extra` more
  // connections are let in beyond `max`, but give_to() lets no principal keep one of those.
  [[nodiscard]] bool try_take(SeatPool& pool, std::size_t units, std::size_t max,
                              std::size_t extra);
  // Registers this connection as one that has not logged in yet; call it after count_in() and
  // try_take(). If such connections have nearly filled a pool, it evicts the oldest one of the
  // client address that has most of them.
  void await_login(StrangersByPool& strangers, const std::string& address, std::size_t loops);
  // Returns a token that stops when another connection's await_login() evicts this connection.
  [[nodiscard]] rt::StopToken lost() { return rt::StopToken(lost_); }

  // Counts this connection against the principal that has logged in. Returns false if that
  // principal already has its share of a limit on connections, or if `only_for_nodes` is set.
  [[nodiscard]] bool give_to(base::PoolOwner owner);
  // Counts a rejected client for the pool that had no room. Call it after give_to() has failed.
  void note_refusal(base::Instant now) const;
  void give_to_node();

  bool only_for_nodes = false;
  // True if nodes are exempt from max.connections on this connection's listener
  // (Admission::exempt). A login with a principal that nodes use then counts as a node's, whatever
  // its client id.
  bool exempt = false;

 private:
  struct Part {
    SeatPool* pool;
    std::size_t units;
    std::size_t max;
    bool owned = false;
    Strangers* strangers = nullptr;  // null unless the seat is waiting for its login
    decltype(Strangers::by_address)::iterator address{};
    std::list<Seat*>::iterator place{};
  };
  void leave_strangers();

  std::vector<Part> parts_;
  base::PoolOwner owner_{};
  rt::StopSource lost_;
};

}  // namespace moldau::broker
