// A Seat is what one connection, or one stream of a tunnel, takes of the limits on connections.
// Until it is given to a principal or a node it is a stranger's, who may have to make way. One
// loop.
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

// As Admissions says it.
inline constexpr std::size_t kNoSeatLimit = std::numeric_limits<std::int32_t>::max();

// One limit. Any loop.
struct SeatPool {
  std::atomic<std::size_t> taken = 0;
  std::atomic<std::size_t> owned = 0;  // of these
  base::PoolReserve reserve;
};

class Seat;
// Those in one pool on one loop, by address, the oldest first.
struct Strangers {
  std::map<std::string, std::list<Seat*>> by_address;
  std::size_t count = 0;
};
using StrangersByPool = std::map<const SeatPool*, Strangers>;

// So many may log in on a loop at a time, however full a pool is.
inline constexpr std::size_t kStrangersSpared = 8;

class Seat {
 public:
  Seat() = default;
  Seat(const Seat&) = delete;
  Seat& operator=(const Seat&) = delete;
  ~Seat();

  // For a limit that somebody else enforces.
  void count_in(SeatPool& pool, std::size_t max);
  // `extra` seats may lie beyond `max`, but no principal gets them.
  [[nodiscard]] bool try_take(SeatPool& pool, std::size_t units, std::size_t max,
                              std::size_t extra);
  // After those. Where strangers have nearly filled a pool, the address with most of them loses
  // one.
  void await_login(StrangersByPool& strangers, const std::string& address, std::size_t loops);
  // Stops when the seat is lost that way.
  [[nodiscard]] rt::StopToken lost() { return rt::StopToken(lost_); }

  // False when the owner has its share of a pool.
  [[nodiscard]] bool give_to(base::PoolOwner owner);
  // After that has failed, for the pool that had no room.
  void note_refusal(base::Instant now) const;
  void give_to_node();

  bool only_for_nodes = false;
  bool exempt = false;  // the login of a node gets it, whatever the client id

 private:
  struct Part {
    SeatPool* pool;
    std::size_t units;
    std::size_t max;
    bool owned = false;
    Strangers* strangers = nullptr;  // while it is among them
    decltype(Strangers::by_address)::iterator address{};
    std::list<Seat*>::iterator place{};
  };
  void leave_strangers();

  std::vector<Part> parts_;
  base::PoolOwner owner_{};
  rt::StopSource lost_;
};

}  // namespace moldau::broker
