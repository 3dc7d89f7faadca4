// The classic groups that have soft state, and which of them wakes next. A group without members
// that the log knows as it is needs none: its last record says all. So each group in the table has
// a record, and each record with members has its group here. One owner; one loop.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/classic_group.h"

namespace moldau::coord {

class LiveGroups {
  struct Slot {
    ClassicGroup group;
    base::Instant queued = base::kNever;  // its place in the queue
  };
  using Slots = std::map<base::GroupId, Slot>;

 public:
  // A group that was taken out of the table.
  using Taken = Slots::node_type;

  // Null when there is none. Groups keep their place in memory.
  [[nodiscard]] ClassicGroup* find(const base::GroupId& id);
  [[nodiscard]] const ClassicGroup* find(const base::GroupId& id) const;
  ClassicGroup& add(ClassicGroup group);
  // Empty when there is none.
  [[nodiscard]] Taken take(const base::GroupId& id);
  void put_back(Taken taken);

  // To be called when the group may have a new deadline.
  void queue(const base::GroupId& id);
  [[nodiscard]] base::Instant wake_at() const {
    return queue_.empty() ? base::kNever : queue_.begin()->first;
  }
  // The group that wakes first.
  [[nodiscard]] ClassicGroup& next();

  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [id, slot] : slots_) visit(slot.group);
  }
  template <class Visit>
  void for_each(Visit visit) const {
    for (const auto& [id, slot] : slots_) visit(slot.group);
  }

 private:
  void leave_queue(Slot& slot);

  Slots slots_;
  std::set<std::pair<base::Instant, base::GroupId>> queue_;
};

}  // namespace moldau::coord
