// PoolReserve keeps one principal from taking all of a pool, which is any limited resource that
// clients share. The last eighth is the reserve, and a principal may hold as much of the reserve as
// it leaves free: the first gets 15/16 of the pool, the next half of the rest, and so on. Owners
// are not tracked while usage stays below the reserve. PoolReserve also works for stored state,
// whose owner is unknown when it expires. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <map>
#include <string_view>

#include "base/limit_use.h"
#include "base/pool_owner.h"

namespace moldau::base {

// How much of a pool is used, and its limit, in any unit.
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
  // Like the overload above, but also adds the amount to `used`, which other threads change
  // concurrently.
  [[nodiscard]] bool try_take(PoolOwner owner, std::size_t amount, std::atomic<std::size_t>& used,
                              std::size_t max);

  // room() returns how much `owner` may still take, and took() records what it has taken. They
  // replace try_take() for a caller that learns the amount only afterwards. If an owner takes more
  // than room() allowed, the excess does not lessen what others may take, so the pool may then
  // exceed its limit by the size of the reserve.
  [[nodiscard]] std::size_t room(PoolOwner owner, PoolLevel level);
  void took(PoolOwner owner, std::size_t amount, PoolLevel before);
  // Records that `owner` has returned `amount` to the pool. Call it before the pool's usage falls,
  // wherever the owner is known. Otherwise PoolReserve has to guess whose amount was returned.
  void gave_back(PoolOwner owner, std::size_t amount);

  // Counts a rejected client. A failed try_take() does not count one by itself, because its caller
  // may still make room.
  void note_refusal(Instant now) { refusals_.note(now); }
  // Reports the pool's usage for the metrics. `level` is what the caller would pass to try_take().
  // Once any principal has used the pool, the reported limit is the part that one principal can
  // get.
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
  // Usage has reached the reserve; while false, the members below are empty.
  std::atomic<bool> entered_ = false;
  std::atomic_flag busy_;
  std::map<PoolOwner, std::size_t> held_;  // how much of the reserve each owner holds; never 0
  // How much each owner has taken in excess of what room() allowed it; never 0.
  std::map<PoolOwner, std::size_t> beyond_;
  std::size_t all_beyond_ = 0;
  // The growth of usage that was recorded for no principal, such as what nodes have taken.
  std::size_t unowned_ = 0;
  std::size_t last_used_ = 0;
};

}  // namespace moldau::base
