#include "server/seat.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace moldau::broker {

Seat::~Seat() {
  leave_strangers();
  for (const Part& part : parts_) {
    part.pool->taken -= part.units;
    if (!part.owned) continue;
    part.pool->reserve.gave_back(owner_, part.units);
    part.pool->owned -= part.units;
  }
}

void Seat::count_in(SeatPool& pool, std::size_t max) {
  ++pool.taken;
  parts_.push_back({.pool = &pool, .units = 1, .max = max});
}

bool Seat::try_take(SeatPool& pool, std::size_t units, std::size_t max, std::size_t extra) {
  for (std::size_t before = pool.taken; before + units <= max + extra * units;) {
    if (!pool.taken.compare_exchange_weak(before, before + units)) continue;
    parts_.push_back({.pool = &pool, .units = units, .max = max});
    return true;
  }
  return false;
}

void Seat::await_login(StrangersByPool& strangers, const std::string& address, std::size_t loops) {
  for (Part& part : parts_) {
    if (part.max == kNoSeatLimit) continue;
    Strangers& here = strangers[part.pool];
    const std::size_t free = base::PoolLevel{part.pool->taken, part.max}.free();
    if (here.count >= kStrangersSpared && free <= part.max / 16 &&
        free < here.count * loops * part.units) {
      const auto most = std::ranges::max_element(
          here.by_address, {}, [](const auto& each) { return each.second.size(); });
      Seat* oldest = most->second.front();
      oldest->leave_strangers();
      oldest->lost_.request_stop();
    }
    part.strangers = &here;
    part.address = here.by_address.try_emplace(address).first;
    part.place = part.address->second.insert(part.address->second.end(), this);
    ++here.count;
  }
}

void Seat::leave_strangers() {
  for (Part& part : parts_) {
    if (part.strangers == nullptr) continue;
    part.address->second.erase(part.place);
    if (part.address->second.empty()) part.strangers->by_address.erase(part.address);
    --std::exchange(part.strangers, nullptr)->count;
  }
}

bool Seat::give_to(base::PoolOwner owner) {
  if (only_for_nodes) return false;
  owner_ = owner;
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

void Seat::note_refusal(base::Instant now) const {
  const auto full = std::ranges::find(parts_, false, &Part::owned);
  ASSERT(full != parts_.end());
  full->pool->reserve.note_refusal(now);
}

void Seat::give_to_node() {
  for (Part& part : parts_) {
    if (!std::exchange(part.owned, true)) part.pool->owned += part.units;
  }
  leave_strangers();
}

}  // namespace moldau::broker
