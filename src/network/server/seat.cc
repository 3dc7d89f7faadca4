#include "server/seat.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

namespace moldau::broker {
namespace {

// So many may log in on a loop at a time, however full the node is.
constexpr std::size_t kStrangersSpared = 8;
// As Admissions says it, also for a listener that is exempt from a limit which others have.
constexpr std::size_t kNoSeatLimit = std::numeric_limits<std::int32_t>::max();

}  // namespace

Seat::~Seat() {
  leave_strangers();
  for (const Part& part : parts_) {
    part.pool->taken -= part.units;
    if (part.owned) part.pool->owned -= part.units;
  }
}

void Seat::count_in(SeatPool& pool, std::size_t max) {
  ++pool.taken;
  parts_.push_back({.pool = &pool, .units = 1, .max = max});
}

bool Seat::try_take(SeatPool& pool, std::size_t units, std::size_t max) {
  for (std::size_t before = pool.taken; before + units <= max;) {
    if (!pool.taken.compare_exchange_weak(before, before + units)) continue;
    parts_.push_back({.pool = &pool, .units = units, .max = max});
    return true;
  }
  return false;
}

void Seat::await_login(Strangers& strangers, const std::string& address, std::size_t loops) {
  const auto is_crowded = [&](const Part& part) {
    const std::size_t free = base::PoolLevel{part.pool->taken, part.max}.free();
    return free <= part.max / 16 && free < strangers.count * loops * part.units;
  };
  if (strangers.count >= kStrangersSpared && std::ranges::any_of(parts_, is_crowded)) {
    const auto most = std::ranges::max_element(strangers.by_address, {},
                                               [](const auto& each) { return each.second.size(); });
    Seat* oldest = most->second.front();
    oldest->leave_strangers();
    oldest->lost_.request_stop();
  }
  strangers_ = &strangers;
  address_ = strangers.by_address.try_emplace(address).first;
  place_ = address_->second.insert(address_->second.end(), this);
  ++strangers.count;
}

void Seat::leave_strangers() {
  if (strangers_ == nullptr) return;
  address_->second.erase(place_);
  if (address_->second.empty()) strangers_->by_address.erase(address_);
  --std::exchange(strangers_, nullptr)->count;
}

bool Seat::give_to(base::PoolOwner owner) {
  if (only_for_nodes) return false;
  for (Part& part : parts_) {
    if (part.owned || owner == base::PoolOwner::kNobody) continue;
    if (part.max == kNoSeatLimit) part.pool->owned += part.units;
    part.owned = part.max == kNoSeatLimit ||
                 part.pool->reserve.try_take(owner, part.units, part.pool->owned, part.max);
    if (!part.owned) return false;
  }
  leave_strangers();
  return true;
}

void Seat::give_to_node() {
  for (Part& part : parts_) {
    if (!std::exchange(part.owned, true)) part.pool->owned += part.units;
  }
  leave_strangers();
}

}  // namespace moldau::broker
