// PoolReserve keeps one principal from taking all of a pool. The last eighth is the reserve, and a
// principal may hold as much of it as it leaves free: the first gets 15/16 of the pool, the next
// half of the rest, and so on. Nothing is counted below the reserve. It also serves stored state,
// which names no owner when it expires. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <map>
#include <string_view>

#include "base/limit_use.h"
#include "base/pool_owner.h"

namespace moldau::base {

// In any unit.
struct PoolLevel {
  std::size_t used = 0;
  std::size_t max = 0;

  [[nodiscard]] std::size_t free() const { return max - std::min(used, max); }
  [[nodiscard]] std::size_t reserve_from() const {
    return max - std::min(max, std::max<std::size_t>(max / 8, 2));
  }
};

class PoolReserve {
 public:
  [[nodiscard]] bool try_take(PoolOwner owner, std::size_t amount, PoolLevel level);
  // Also adds the amount to `used`, which other threads take from at the same time.
  [[nodiscard]] bool try_take(PoolOwner owner, std::size_t amount, std::atomic<std::size_t>& used,
                              std::size_t max);

  // For a caller who learns the amount only afterwards. What it lets an owner take beyond its room
  // does not lessen the room of others, so the pool may then exceed its limit by the reserve.
  [[nodiscard]] std::size_t room(PoolOwner owner, PoolLevel level);
  void took(PoolOwner owner, std::size_t amount, PoolLevel before);
  // Before the level falls, wherever the owner is known. Otherwise the reserve has to guess.
  void gave_back(PoolOwner owner, std::size_t amount);

  // A client is turned away. A failed take does not tell: its caller may still make room.
  void note_refusal(Instant now) { refusals_.note(now); }
  // `level` is what a take would pass. Once a principal has asked, the reported limit is what one
  // principal gets of it.
  [[nodiscard]] LimitUse use(std::string_view name, PoolLevel level) const;

 private:
  class Hold;

  void meet(PoolOwner owner);
  [[nodiscard]] bool is_far(std::size_t amount, PoolLevel level) const;
  void follow(PoolLevel level);
  [[nodiscard]] std::size_t room_of(PoolOwner owner, PoolLevel level) const;
  void count(PoolOwner owner, std::size_t amount, PoolLevel before);

  Refusals refusals_;
  std::atomic<bool> has_owners_ = false;
  std::atomic<bool> entered_ = false;  // while false, the members below are empty
  std::atomic_flag busy_;
  std::map<PoolOwner, std::size_t> held_;    // of the reserve; never 0
  std::map<PoolOwner, std::size_t> beyond_;  // taken beyond the owner's room; never 0
  std::size_t all_beyond_ = 0;
  std::size_t unowned_ = 0;  // what the level has risen by without a take, as by nodes
  std::size_t last_used_ = 0;
};

}  // namespace moldau::base
