// A Seat is what one connection, or one stream of a tunnel, takes of the limits on connections.
// Until it is given to a principal or a node it is a stranger's, who may have to make way. One
// loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/pool_reserve.h"
#include "rt/stop.h"

namespace moldau::broker {

// One limit. Any loop.
struct SeatPool {
  std::atomic<std::size_t> taken = 0;
  std::atomic<std::size_t> owned = 0;  // of these
  base::PoolReserve reserve;
};

class Seat;
// Of one loop, by address, the oldest first.
struct Strangers {
  std::map<std::string, std::list<Seat*>> by_address;
  std::size_t count = 0;
};

class Seat {
 public:
  Seat() = default;
  Seat(const Seat&) = delete;
  Seat& operator=(const Seat&) = delete;
  ~Seat();

  // For a limit that somebody else enforces.
  void count_in(SeatPool& pool, std::size_t max);
  [[nodiscard]] bool try_take(SeatPool& pool, std::size_t units, std::size_t max);
  // After those. Where strangers have nearly filled a pool, the address with most of them loses
  // one.
  void await_login(Strangers& strangers, const std::string& address, std::size_t loops);
  // Stops when the seat is lost that way.
  [[nodiscard]] rt::StopToken lost() { return rt::StopToken(lost_); }

  // False when the owner has its share of a pool.
  [[nodiscard]] bool give_to(base::PoolOwner owner);
  void give_to_node();

  bool only_for_nodes = false;

 private:
  struct Part {
    SeatPool* pool;
    std::size_t units;
    std::size_t max;
    bool owned = false;
  };
  void leave_strangers();

  std::vector<Part> parts_;
  Strangers* strangers_ = nullptr;  // while it is among them
  decltype(Strangers::by_address)::iterator address_;
  std::list<Seat*>::iterator place_;
  rt::StopSource lost_;
};

}  // namespace moldau::broker
