#include "coord/internal/sequel.h"

#include <utility>

#include "coord/internal/consumer_step.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/response_error.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_groups.h"
#include "coord/internal/streams_step.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 9 a leader that comes back learns that it need not assign anew (KIP-814).
constexpr std::int16_t kSkipAssignmentVersion = 9;

void follow_one(Shard& shard, Step& step, const GroupCreated& created,
                const AppendOutcome& outcome) {
  ClassicGroup* group = shard.live.find(created.group);
  if (outcome.fate == Fate::kCommitted || group == nullptr) return;
  // Who waits there joins again, as somebody new.
  refuse_all(step, *group, response_error(outcome.error));
  if (outcome.fate == Fate::kRefused) static_cast<void>(shard.live.take(created.group));
}

// Committed: follow() drops the soft state. Not written: the next coordinator finds the members of
// before, and their sessions end there.
void follow_one(Shard&, Step&, const GroupEmptied&, const AppendOutcome&) {}

void follow_one(Shard& shard, Step&, GroupDeleted& deleted, const AppendOutcome& outcome) {
  if (outcome.fate == Fate::kRefused && !deleted.live.empty()) {
    shard.live.put_back(std::move(deleted.live));
  }
}

void follow_one(Shard& shard, Step& step, const AssignmentStored& assigned,
                const AppendOutcome& outcome) {
  ClassicGroup* group = shard.live.find(assigned.group);
  // Another member may have joined since: then there will be another assignment.
  if (group == nullptr || !group->is(GroupState::kCompletingRebalance) ||
      group->generation() != assigned.value->generation) {
    return;
  }
  if (outcome.fate != Fate::kCommitted) {
    const ErrorCode error = response_error(outcome.error);
    answer_syncs(step, *group, error);
    prepare_rebalance(shard, step, *group,
                      "its assignment was not stored: " + wire::to_string(error));
    return;
  }
  for (const auto& stored : assigned.value->members) {
    if (Member* member = group->find(stored.member_id)) member->assignment = stored.assignment;
  }
  group->set_state(GroupState::kStable, step.moment.wall);
  answer_syncs(step, *group, ErrorCode::kNone);
  ++shard.totals.rebalances_completed;
}

void restore_static_member(Step& step, ClassicGroup& group, StaticMemberReplaced& replaced,
                           ErrorCode error) {
  Member& member = *group.find(replaced.new_id);
  if (const auto waiting = group.take_join(member)) {
    refuse_join(step, *waiting, "", error);
  }
  if (const auto waiting = std::exchange(member.sync, std::nullopt)) {
    refuse_sync(step, *waiting, error);
  }
  group.set_protocols(member, std::move(replaced.old_protocols));
  member.rebalance_timeout = replaced.old_rebalance_timeout;
  member.session_timeout = replaced.old_session_timeout;
  restart_session(step, group, group.rename(replaced.new_id, replaced.old_id));
}

void follow_one(Shard& shard, Step& step, StaticMemberReplaced& replaced,
                const AppendOutcome& outcome) {
  ClassicGroup* group = shard.live.find(replaced.group);
  Member* member = group == nullptr ? nullptr : group->find(replaced.new_id);
  if (member == nullptr) return;
  // A rebalance that began since answers the member with the others, under its new id.
  if (!group->is(GroupState::kStable) || group->generation() != replaced.generation) return;
  if (outcome.fate != Fate::kCommitted) {
    return restore_static_member(step, *group, replaced, response_error(outcome.error));
  }
  const auto waiting = group->take_join(*member);
  if (!waiting) return;
  restart_session(step, *group, *member);
  const bool skips = waiting->version >= kSkipAssignmentVersion;
  const bool leader = group->is_leader(member->id);
  wire::JoinGroupResponse response = joined(*group, *member, skips && leader);
  response.skip_assignment = skips && leader;
  // An older leader that learned of its lead would assign anew; it is told its former id.
  if (!skips) response.leader = replaced.old_leader;
  step.answer(*waiting, std::move(response));
}

// Members that the records had removed are back, and those that they had added are not.
void follow_one(Shard& shard, Step& step, const ConsumersChanged& changed,
                const AppendOutcome& outcome) {
  if (outcome.fate == Fate::kRefused) ConsumerStep(shard, step, changed.group).watch_members();
}

void follow_one(Shard& shard, Step& step, const SharesChanged& changed,
                const AppendOutcome& outcome) {
  if (outcome.fate != Fate::kCommitted) abandon_share_work(shard, changed);
  if (outcome.fate == Fate::kRefused) watch_share_members(shard, step, changed.group);
}

void follow_one(Shard& shard, Step& step, const StreamsChanged& changed,
                const AppendOutcome& outcome) {
  if (outcome.fate == Fate::kRefused) StreamsStep(shard, step, changed.group).watch_members();
}

void follow_one(Shard& shard, Step& step, const OffsetsRemoved& removed,
                const AppendOutcome& outcome) {
  if (outcome.fate == Fate::kTimedOut) return;
  shard.upkeep.waiting = false;
  if (outcome.fate == Fate::kCommitted) return;
  shard.upkeep.resume_at = step.moment.now + kUpkeepPause;
  // Kafka would serve these offsets, so they do not wait for the next check.
  if (removed.sweep == Sweep::kDeletedTopics) shard.upkeep.ask_for(removed.sweep);
}

}  // namespace

void follow(Shard& shard, Step& step, Sequel& sequel, const AppendOutcome& outcome) {
  const base::GroupId group = std::visit([](const auto& one) { return one.group; }, sequel);
  std::visit([&](auto& one) { follow_one(shard, step, one, outcome); }, sequel);
  shard.touched(group);
}

}  // namespace moldau::coord
