// The rounds of a classic group: preparing while members join, completing until the leader's
// assignment is stored, then stable. The requests' flows and timers call these to move it on. Each
// answers the requests that have come to their end. Pure; one loop. Source:
// GroupMetadataManager.java, prepareRebalance() to expirePendingSync() (4.4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "coord/internal/classic_group.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/step.h"
#include "wire/error_code.h"

namespace moldau::coord {

struct Shard;

// Begins a new round; or, when one is being prepared, ends its join phase if all are there.
void rebalance(Shard& shard, Step& step, ClassicGroup& group, std::string_view reason);
void prepare_rebalance(Shard& shard, Step& step, ClassicGroup& group, std::string_view reason);
// Ends the join phase if all members have joined and it is not the first since the group was empty.
void complete_join_if_all_joined(Shard& shard, Step& step, ClassicGroup& group);
// Ends the join phase with those who have joined.
void complete_join(Shard& shard, Step& step, ClassicGroup& group);

// Until the first record of a new group is committed the step's answers wait: whoever is told of a
// group finds it, and ListGroups and DescribeGroups show what is committed.
void answer_when_known(const Shard& shard, Step& step, const base::GroupId& id);

// Gives all members their assignment, or the error and none.
void answer_syncs(Step& step, ClassicGroup& group, wire::ErrorCode error);

// Removes the member; requests of its that still wait get kUnknownMemberId.
void remove_member(Step& step, ClassicGroup& group, std::string_view member_id);
void restart_session(const Step& step, ClassicGroup& group, Member& member);

// The record of the group as it is, with the assignments that `assignment_of(member)` gives.
template <class AssignmentOf>
[[nodiscard]] GroupMetadata metadata_of(const ClassicGroup& group, AssignmentOf assignment_of);

void refuse_join(Step& step, const Waiting& waiting, std::string_view member_id,
                 wire::ErrorCode error);
void refuse_sync(Step& step, const Waiting& waiting, wire::ErrorCode error);
// Every request that waits in the group.
void refuse_all(Step& step, ClassicGroup& group, wire::ErrorCode error);
// The answer that begins the member's sync phase; the leader also gets the list of members.
[[nodiscard]] wire::JoinGroupResponse joined(const ClassicGroup& group, const Member& member,
                                             bool with_members);

// Timers that are due.
void run_timers(Shard& shard, Step& step, ClassicGroup& group);

template <class AssignmentOf>
GroupMetadata metadata_of(const Shard& shard, const Step& step, const ClassicGroup& group,
                          AssignmentOf assignment_of) {
  auto value = std::make_shared<wire::GroupMetadataValue>();
  value->unknown_tags = next_idle_times(shard, group.id(), step.moment);
  value->protocol_type = group.protocol_type().value_or("");
  value->generation = group.generation();
  value->protocol = group.protocol();
  value->leader = group.leader();
  value->current_state_timestamp = group.state_since();
  value->members.reserve(group.members().size());
  for (const auto& [id, member] : group.members()) {
    value->members.push_back({.member_id = id,
                              .group_instance_id = member.instance_id,
                              .client_id = member.client_id,
                              .client_host = member.client_host,
                              .rebalance_timeout = member.rebalance_timeout,
                              .session_timeout = member.session_timeout,
                              .subscription = member.metadata(*group.protocol()),
                              .assignment = assignment_of(member),
                              .unknown_tags = {}});
  }
  return value;
}

}  // namespace moldau::coord
