#include "coord/internal/rebalance.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

std::string describe(const ClassicGroup& group) {
  return "group " + group.id().value() + " (generation " + std::to_string(group.generation()) +
         ", " + std::to_string(group.members().size()) + " members)";
}

void wait_for_joins(const Step& step, ClassicGroup& group) {
  group.set_join_timer({.at = step.moment.now + group.rebalance_timeout()});
}

void put_off_first_rebalance(Shard& shard, const Step& step, ClassicGroup& group) {
  const base::Milliseconds32 delay = shard.settings.initial_rebalance_delay;
  const base::Milliseconds32 remaining =
      std::max(group.rebalance_timeout() - delay, base::Milliseconds32(0));
  group.set_join_timer(
      {.at = step.moment.now + delay, .initial = true, .delay = delay, .remaining = remaining});
}

// Dynamic members that have not joined again are out; static ones keep their place until their
// session ends.
void drop_absent_members(Step& step, ClassicGroup& group) {
  std::vector<std::string> absent;
  for (const auto& [id, member] : group.members()) {
    if (!member.join && !member.is_static()) absent.push_back(id);
  }
  for (const std::string& id : absent) remove_member(step, group, id);
  if (!absent.empty()) {
    step.notes.push_back(describe(group) + ": removed " + std::to_string(absent.size()) +
                         " members that did not join again, first " + absent.front());
  }
}

void answer_joins(Step& step, ClassicGroup& group) {
  for (auto& [id, member] : group.members()) {
    if (const auto waiting = group.take_join(member)) {
      step.answer(*waiting, joined(group, member, group.is_leader(id)));
    }
    restart_session(step, group, member);
    member.is_new = false;
    group.pending_syncs.insert(id);
  }
}

// The timers below have fired; one that fired before them may have moved the group on.

void end_join_phase(Shard& shard, Step& step, ClassicGroup& group, const JoinTimer& timer) {
  if (!group.is(GroupState::kPreparingRebalance)) return;
  if (!timer.initial || !group.member_added_meanwhile ||
      timer.remaining == base::Milliseconds32(0)) {
    return complete_join(shard, step, group);
  }
  group.member_added_meanwhile = false;
  const auto delay = std::min(shard.settings.initial_rebalance_delay, timer.remaining);
  group.set_join_timer(
      {.at = step.moment.now + delay,
       .initial = true,
       .delay = delay,
       .remaining = std::max(timer.remaining - timer.delay, base::Milliseconds32(0))});
}

void end_sync_phase(Shard& shard, Step& step, ClassicGroup& group) {
  if (group.pending_syncs.empty()) return;
  const std::vector<std::string> silent(group.pending_syncs.begin(), group.pending_syncs.end());
  for (const std::string& id : silent) remove_member(step, group, id);
  prepare_rebalance(shard, step, group,
                    std::to_string(silent.size()) + " members sent no SyncGroup in time, first " +
                        silent.front());
}

void end_session(Shard& shard, Step& step, ClassicGroup& group, const std::string& member_id) {
  if (group.remove_pending(member_id)) {
    if (group.is(GroupState::kPreparingRebalance) && group.all_joined()) {
      complete_join(shard, step, group);
    }
    return;
  }
  const Member* member = group.find(member_id);
  if (member == nullptr || member->session_end != base::kNever) return;
  // Who waits for an answer of ours cannot send heartbeats; its session goes on with the answer.
  if (!member->is_new && (member->join || member->sync)) return;
  remove_member(step, group, member_id);
  if (!group.is(GroupState::kPreparingRebalance)) {
    prepare_rebalance(shard, step, group, "the session of member " + member_id + " has ended");
  } else if (group.all_joined()) {
    complete_join(shard, step, group);
  }
}

}  // namespace

void rebalance(Shard& shard, Step& step, ClassicGroup& group, std::string_view reason) {
  if (group.is(GroupState::kPreparingRebalance)) {
    complete_join_if_all_joined(shard, step, group);
  } else {
    prepare_rebalance(shard, step, group, reason);
  }
}

void prepare_rebalance(Shard& shard, Step& step, ClassicGroup& group, std::string_view reason) {
  ASSERT(!group.is(GroupState::kPreparingRebalance));
  if (group.is(GroupState::kCompletingRebalance)) {
    answer_syncs(step, group, ErrorCode::kRebalanceInProgress);
  }
  group.set_sync_end(base::kNever);
  const bool initial = group.is(GroupState::kEmpty);
  group.set_state(GroupState::kPreparingRebalance, step.moment.wall);
  group.last_rebalance.emplace(step.moment.wall, reason);
  step.notes.push_back(describe(group) + " rebalances: " + std::string(reason));
  if (initial) return put_off_first_rebalance(shard, step, group);
  if (group.all_joined()) return complete_join(shard, step, group);
  wait_for_joins(step, group);
}

void complete_join_if_all_joined(Shard& shard, Step& step, ClassicGroup& group) {
  const bool preparing = group.is(GroupState::kPreparingRebalance);
  if (!preparing || group.initial_rebalance() || !group.all_joined()) return;
  complete_join(shard, step, group);
}

void complete_join(Shard& shard, Step& step, ClassicGroup& group) {
  group.set_join_timer({});
  drop_absent_members(step, group);
  if (!group.members().empty() && !group.elect_joined_leader()) {
    // Only static members that are away: their sessions will end, or they come back.
    return wait_for_joins(step, group);
  }
  group.next_generation(step.moment.wall);
  if (group.is(GroupState::kEmpty)) {
    step.notes.push_back(describe(group) + " is empty");
    step.records.push_back(GroupRecord{.group = group.id(),
                                       .value = metadata_of(shard, step, group, [](const Member&) {
                                         return base::SharedBytes{};
                                       })});
    step.sequels.push_back(GroupEmptied{.group = group.id()});
    return;
  }
  answer_joins(step, group);
  answer_when_known(shard, step, group.id());
  group.set_sync_end(step.moment.now + group.rebalance_timeout());
}

void answer_when_known(const Shard& shard, Step& step, const base::GroupId& id) {
  const GroupEntry* entry = shard.durable.entry(id);
  if (entry != nullptr && entry->group.committed() != nullptr) return;
  std::ranges::move(step.answers, std::back_inserter(step.held_back));
  step.answers.clear();
}

void answer_syncs(Step& step, ClassicGroup& group, ErrorCode error) {
  const bool good = error == ErrorCode::kNone;
  for (auto& [id, member] : group.members()) {
    if (!good) member.assignment = {};
    const auto waiting = std::exchange(member.sync, std::nullopt);
    if (!waiting) continue;
    wire::SyncGroupResponse response;
    response.error_code = error;
    if (good) {
      response.protocol_type = group.protocol_type();
      response.protocol_name = group.protocol();
      response.assignment = member.assignment;
    }
    step.answer(*waiting, std::move(response));
    restart_session(step, group, member);
  }
}

void remove_member(Step& step, ClassicGroup& group, std::string_view member_id) {
  const std::optional<Member> removed = group.remove(member_id);
  if (!removed) return;
  if (removed->join) refuse_join(step, *removed->join, "", ErrorCode::kUnknownMemberId);
  if (removed->sync) refuse_sync(step, *removed->sync, ErrorCode::kUnknownMemberId);
}

void restart_session(const Step& step, ClassicGroup& group, Member& member) {
  member.doubted = false;
  group.set_session_end(member, step.moment.now + member.session_timeout);
}

void refuse_join(Step& step, const Waiting& waiting, std::string_view member_id, ErrorCode error) {
  wire::JoinGroupResponse response;
  response.error_code = error;
  response.member_id = member_id;
  // Version 7 tells "no protocol" by null, those before by an empty name.
  if (waiting.version >= 7) response.protocol_name.reset();
  step.answer(waiting, std::move(response));
}

void refuse_sync(Step& step, const Waiting& waiting, ErrorCode error) {
  wire::SyncGroupResponse response;
  response.error_code = error;
  step.answer(waiting, std::move(response));
}

void refuse_all(Step& step, ClassicGroup& group, ErrorCode error) {
  for (auto& [id, member] : group.members()) {
    if (const auto waiting = group.take_join(member)) refuse_join(step, *waiting, "", error);
    if (const auto waiting = std::exchange(member.sync, std::nullopt)) {
      refuse_sync(step, *waiting, error);
    }
  }
}

wire::JoinGroupResponse joined(const ClassicGroup& group, const Member& member, bool with_members) {
  wire::JoinGroupResponse response;
  response.generation_id = group.generation();
  response.protocol_type = group.protocol_type();
  response.protocol_name = group.protocol();
  response.leader = group.leader().value_or("");
  response.member_id = member.id;
  if (!with_members) return response;
  response.members.reserve(group.members().size());
  for (const auto& [id, other] : group.members()) {
    response.members.push_back({.member_id = id,
                                .group_instance_id = other.instance_id,
                                .metadata = other.metadata(*group.protocol()),
                                .unknown_tags = {}});
  }
  return response;
}

void run_timers(Shard& shard, Step& step, ClassicGroup& group) {
  const JoinTimer join = group.join_timer();
  for (const ClassicGroup::Due& due : group.take_due(step.moment.now)) {
    switch (due.timer) {
      case ClassicGroup::Timer::kJoin:
        end_join_phase(shard, step, group, join);
        break;
      case ClassicGroup::Timer::kSync:
        end_sync_phase(shard, step, group);
        break;
      case ClassicGroup::Timer::kSession:
        end_session(shard, step, group, due.member_id);
        break;
    }
  }
}

}  // namespace moldau::coord
