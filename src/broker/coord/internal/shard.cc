#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

// Whether a coordinator that loads the log finds the group just as it is.
bool is_known_to_log(const ClassicGroup& group, const GroupEntry* entry) {
  if (!group.is(GroupState::kEmpty) || group.pending() > 0) return false;
  const StoredGroup* stored = entry == nullptr ? nullptr : entry->group.latest();
  if (stored == nullptr || !entry->group.settled()) return false;
  return group.generation() == (stored->metadata ? stored->metadata->generation : 0);
}

}  // namespace

void Shard::touched(const base::GroupId& id) {
  const ClassicGroup* group = live.find(id);
  if (group == nullptr) return;
  if (is_known_to_log(*group, durable.entry(id))) {
    static_cast<void>(live.take(id));
  } else {
    live.queue(id);
  }
}

}  // namespace moldau::coord
