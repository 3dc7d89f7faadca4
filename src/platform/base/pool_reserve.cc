#include "base/pool_reserve.h"

#include <utility>

namespace moldau::base {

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
  const auto found = held_.find(owner);
  if (found == held_.end()) return;
  amount = std::min(amount, found->second);
  last_used_ -= std::min(amount, last_used_);
  found->second -= amount;
  if (found->second == 0) held_.erase(found);
}

bool PoolReserve::is_far(std::size_t amount, PoolLevel level) const {
  return level.used + amount <= level.reserve_from() && !entered_.load(std::memory_order_relaxed);
}

// What has come back without a name is credited to the unowned, then to those who hold least. So
// the largest gains nothing when nodes or small users come and go.
void PoolReserve::follow(PoolLevel level) {
  if (!held_.empty()) unowned_ += level.used - std::min(last_used_, level.used);
  std::size_t returned = std::max(std::exchange(last_used_, level.used), level.used) - level.used;
  const auto credit = [&returned](std::size_t& held) {
    const std::size_t part = std::min(held, returned);
    held -= part;
    returned -= part;
  };
  credit(unowned_);
  credit(beyond_);
  while (returned > 0 && !held_.empty()) {
    const auto least =
        std::ranges::min_element(held_, {}, [](const auto& each) { return each.second; });
    credit(least->second);
    if (least->second == 0) held_.erase(least);
  }
  if (level.used > level.reserve_from()) return;
  held_.clear();
  beyond_ = unowned_ = last_used_ = 0;
  entered_.store(false, std::memory_order_relaxed);
}

std::size_t PoolReserve::room_of(PoolOwner owner, PoolLevel level) const {
  if (owner == PoolOwner::kNobody) return level.free();
  level.used -= std::min(level.used, beyond_);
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
  beyond_ += amount - within;
  last_used_ = std::max(last_used_, before.used + amount);
  entered_.store(true, std::memory_order_relaxed);
}

}  // namespace moldau::base
