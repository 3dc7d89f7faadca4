#include "base/pool_reserve.h"

#include <utility>

namespace moldau::base {
namespace {

using OwnedAmounts = std::map<PoolOwner, std::size_t>;

// Both return how much of `amount` they have credited.
std::size_t credit_owner(OwnedAmounts& amounts, PoolOwner owner, std::size_t amount) {
  const auto found = amounts.find(owner);
  if (found == amounts.end()) return 0;
  amount = std::min(amount, found->second);
  found->second -= amount;
  if (found->second == 0) amounts.erase(found);
  return amount;
}

std::size_t credit_least(OwnedAmounts& amounts, std::size_t amount) {
  std::size_t credited = 0;
  while (credited < amount && !amounts.empty()) {
    const auto least = std::ranges::min_element(amounts, {}, &OwnedAmounts::value_type::second);
    credited += credit_owner(amounts, least->first, amount - credited);
  }
  return credited;
}

}  // namespace

class PoolReserve::Hold {
 public:
  explicit Hold(std::atomic_flag& busy) : busy_(&busy) {
    while (busy_->test_and_set(std::memory_order_acquire)) {
      busy_->wait(true, std::memory_order_relaxed);
    }
  }
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  ~Hold() {
    busy_->clear(std::memory_order_release);
    busy_->notify_one();
  }

 private:
  std::atomic_flag* busy_;
};

bool PoolReserve::try_take(PoolOwner owner, std::size_t amount, PoolLevel level) {
  if (amount > room(owner, level)) return false;
  took(owner, amount, level);
  return true;
}

bool PoolReserve::try_take(PoolOwner owner, std::size_t amount, std::atomic<std::size_t>& used,
                           std::size_t max) {
  meet(owner);
  PoolLevel level{used.load(), max};
  while (is_far(amount, level)) {
    if (used.compare_exchange_weak(level.used, level.used + amount)) return true;
  }
  const Hold hold(busy_);
  level.used = used.load();
  follow(level);
  if (amount > room_of(owner, level)) return false;
  count(owner, amount, level);
  used += amount;
  return true;
}

std::size_t PoolReserve::room(PoolOwner owner, PoolLevel level) {
  if (owner == PoolOwner::kNobody) return level.free();
  meet(owner);
  if (is_far(0, level)) return level.free() - (level.max - level.reserve_from()) / 2;
  const Hold hold(busy_);
  follow(level);
  return room_of(owner, level);
}

void PoolReserve::took(PoolOwner owner, std::size_t amount, PoolLevel before) {
  if (amount == 0 || owner == PoolOwner::kNobody || is_far(amount, before)) return;
  const Hold hold(busy_);
  count(owner, amount, before);
}

void PoolReserve::gave_back(PoolOwner owner, std::size_t amount) {
  if (amount == 0 || !entered_.load(std::memory_order_relaxed)) return;
  const Hold hold(busy_);
  // The excess goes first. Otherwise each excess that comes and goes would give its owner new room.
  const std::size_t excess = credit_owner(beyond_, owner, amount);
  all_beyond_ -= excess;
  last_used_ -= std::min(excess + credit_owner(held_, owner, amount - excess), last_used_);
}

LimitUse PoolReserve::use(std::string_view name, PoolLevel level) const {
  const std::size_t for_others = has_owners_ ? (level.max - level.reserve_from()) / 2 : 0;
  return refusals_.use(name, level.used, level.max - for_others);
}

// Reads first, so that the cores do not pass the cache line around.
void PoolReserve::meet(PoolOwner owner) {
  if (owner != PoolOwner::kNobody && !has_owners_) has_owners_ = true;
}

bool PoolReserve::is_far(std::size_t amount, PoolLevel level) const {
  return level.used + amount <= level.reserve_from() && !entered_.load(std::memory_order_relaxed);
}

// What has come back without a name is credited to the unowned, then to those who hold least. So
// the largest gains nothing when nodes or small users come and go.
void PoolReserve::follow(PoolLevel level) {
  if (!held_.empty()) unowned_ += level.used - std::min(last_used_, level.used);
  std::size_t returned = std::max(std::exchange(last_used_, level.used), level.used) - level.used;
  const std::size_t of_nobody = std::min(unowned_, returned);
  unowned_ -= of_nobody;
  returned -= of_nobody;
  const std::size_t excess = credit_least(beyond_, returned);
  all_beyond_ -= excess;
  credit_least(held_, returned - excess);
  if (level.used > level.reserve_from()) return;
  held_.clear();
  beyond_.clear();
  all_beyond_ = unowned_ = last_used_ = 0;
  entered_.store(false, std::memory_order_relaxed);
}

std::size_t PoolReserve::room_of(PoolOwner owner, PoolLevel level) const {
  if (owner == PoolOwner::kNobody) return level.free();
  level.used -= std::min(level.used, all_beyond_);
  const std::size_t free = std::min(level.free(), level.max - level.reserve_from());
  const auto found = held_.find(owner);
  const std::size_t held = found == held_.end() ? 0 : std::min(found->second, free);
  return level.free() - (free + held) / 2;
}

void PoolReserve::count(PoolOwner owner, std::size_t amount, PoolLevel before) {
  const std::size_t below = PoolLevel{before.used, before.reserve_from()}.free();
  if (amount <= below) return;
  const std::size_t within = std::min(amount, room_of(owner, before));
  if (within > below) held_[owner] += within - below;
  if (amount > within) beyond_[owner] += amount - within;
  all_beyond_ += amount - within;
  last_used_ = std::max(last_used_, before.used + amount);
  entered_.store(true, std::memory_order_relaxed);
}

}  // namespace moldau::base
