#include "coord/internal/live_groups.h"

#include "base/assert.h"

namespace moldau::coord {

ClassicGroup* LiveGroups::find(const base::GroupId& id) {
  const auto found = slots_.find(id);
  return found == slots_.end() ? nullptr : &found->second.group;
}

const ClassicGroup* LiveGroups::find(const base::GroupId& id) const {
  const auto found = slots_.find(id);
  return found == slots_.end() ? nullptr : &found->second.group;
}

ClassicGroup& LiveGroups::add(ClassicGroup group) {
  base::GroupId id = group.id();
  const auto [place, added] =
      slots_.try_emplace(std::move(id), Slot{.group = std::move(group), .queued = base::kNever});
  ASSERT(added);
  return place->second.group;
}

LiveGroups::Taken LiveGroups::take(const base::GroupId& id) {
  const auto found = slots_.find(id);
  if (found == slots_.end()) return {};
  leave_queue(found->second);
  return slots_.extract(found);
}

void LiveGroups::put_back(Taken taken) {
  const auto placed = slots_.insert(std::move(taken));
  ASSERT(placed.inserted);
  queue(placed.position->first);
}

void LiveGroups::queue(const base::GroupId& id) {
  const auto found = slots_.find(id);
  if (found == slots_.end()) return;
  Slot& slot = found->second;
  const base::Instant at = slot.group.wake_at();
  if (at == slot.queued) return;
  leave_queue(slot);
  if (at == base::kNever) return;
  queue_.emplace(at, id);
  slot.queued = at;
}

ClassicGroup& LiveGroups::next() {
  ASSERT(!queue_.empty());
  return slots_.find(queue_.begin()->second)->second.group;
}

void LiveGroups::leave_queue(Slot& slot) {
  if (slot.queued == base::kNever) return;
  queue_.erase({slot.queued, slot.group.id()});
  slot.queued = base::kNever;
}

}  // namespace moldau::coord
