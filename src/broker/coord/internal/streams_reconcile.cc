#include "coord/internal/streams_reconcile.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace moldau::coord {
namespace {

bool may_still_own(const TaskCopies* owned, const TaskCopies& copies) {
  return std::ranges::any_of(
      copies, [&](const TaskCopy& copy) { return owned == nullptr || has_copy(*owned, copy); });
}

bool is_unreleased(const StreamsGroup& group, const StreamsMember& member, const TaskCopy& wanted) {
  return std::ranges::any_of(group.holders(wanted.task), [&](const StreamsGroup::Holder& holder) {
    if (holder.member == &member) return false;
    return (holder.role == TaskRole::kActive && wanted.role == TaskRole::kActive) ||
           holder.member->profile().process_id == member.profile().process_id;
  });
}

bool has_passive_copy(const TaskCopies& copies, const TaskId& task) {
  return find_copy(copies, TaskRole::kStandby, task) != nullptr ||
         find_copy(copies, TaskRole::kWarmup, task) != nullptr;
}

// How the target differs from what the member has.
struct TaskChanges {
  TaskCopies kept;      // also those whose new role needs no handing over
  TaskCopies granted;   // once nothing is left to give up
  TaskCopies promoted;  // standbys that the member keeps until their active copy is granted
  TaskCopies revoked;
  bool waits = false;  // for copies that others have yet to release
};

TaskChanges changes_for(const StreamsGroup& group, const StreamsMember& member) {
  const TaskCopies& assigned = member.held().assigned;
  TaskChanges changes;
  for (const TaskCopy& wanted : member.target()) {
    const bool active = wanted.role == TaskRole::kActive;
    const bool runs = find_copy(assigned, TaskRole::kActive, wanted.task) != nullptr;
    if (const TaskCopy* had = find_copy(assigned, wanted.role, wanted.task)) {
      changes.kept.push_back(*had);
    } else if (is_unreleased(group, member, wanted) || (runs && wanted.role == TaskRole::kWarmup)) {
      changes.waits = true;
    } else if (!active && (runs || has_passive_copy(assigned, wanted.task))) {
      changes.kept.push_back(wanted);
    } else {
      changes.granted.push_back(wanted);
      if (active) changes.granted.back().since_epoch = group.target_epoch();
    }
  }
  for (const TaskCopy& had : assigned) {
    const bool active = had.role == TaskRole::kActive;
    if (has_copy(member.target(), had)) continue;
    if (!active && find_copy(member.target(), TaskRole::kActive, had.task) != nullptr) {
      changes.promoted.push_back(had);
    } else if (active || !has_passive_copy(changes.kept, had.task)) {
      changes.revoked.push_back(had);
    }
  }
  return changes;
}

}  // namespace

HeldTasks next_tasks(const StreamsGroup& group, const StreamsMember& member,
                     const TaskCopies* owned) {
  const HeldTasks& held = member.held();
  const bool revoked = held.state == MemberState::kUnrevoked;
  if (revoked && (owned == nullptr || may_still_own(owned, held.revoking))) return held;
  TaskChanges changes = changes_for(group, member);
  HeldTasks next;
  next.previous_epoch = held.epoch;
  next.assigned = std::move(changes.kept);
  if (may_still_own(owned, changes.revoked)) {
    next.state = MemberState::kUnrevoked;
    const bool rises = revoked && held.epoch < std::numeric_limits<std::int32_t>::max();
    next.epoch = rises ? held.epoch + 1 : held.epoch;
    next.revoking = std::move(changes.revoked);
    changes.granted.clear();
  } else {
    next.state = changes.waits ? MemberState::kUnreleased : MemberState::kStable;
    next.epoch = group.target_epoch();
  }
  for (TaskCopy& copy : changes.promoted) {
    if (find_copy(changes.granted, TaskRole::kActive, copy.task) != nullptr) continue;
    next.assigned.push_back(std::move(copy));
  }
  next.assigned.insert(next.assigned.end(), changes.granted.begin(), changes.granted.end());
  normalize(next.assigned);
  return next;
}

}  // namespace moldau::coord
