#include <utility>

#include "base/planted.h"
#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/membership.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 5 the member says which protocol it knows the group by (KIP-559).
constexpr std::int16_t kProtocolRequiredVersion = 5;

bool differs(const std::optional<std::string>& said, const std::optional<std::string>& is) {
  return said && is && *said != *is;
}

ErrorCode check_sync(const ClassicGroup& group, const wire::SyncGroupRequest& request) {
  const ErrorCode error = group.check_member(request.member_id, request.group_instance_id);
  if (error != ErrorCode::kNone) return error;
  if (request.generation_id != group.generation()) return ErrorCode::kIllegalGeneration;
  if (differs(request.protocol_type, group.protocol_type()) ||
      differs(request.protocol_name, group.protocol())) {
    return ErrorCode::kInconsistentGroupProtocol;
  }
  if (group.is(GroupState::kPreparingRebalance)) return ErrorCode::kRebalanceInProgress;
  return ErrorCode::kNone;
}

bool has_room_for_assignments(const ClassicGroup& group, const StoredGroup* stored,
                              const Caller& caller, const wire::SyncGroupRequest& request) {
  std::size_t assigned = 0;
  for (const auto& one : request.assignments) assigned += one.assignment.size();
  if (assigned <= caller.bytes_left_for_members()) return true;
  // What the log has of the generation before is charged until this one replaces it.
  std::size_t had = 0;
  if (stored != nullptr && stored->metadata != nullptr) {
    for (const auto& member : stored->metadata->members) had += member.assignment.size();
  }
  had = std::max(had, group.members().size() * kMemberBytesAlways);
  return assigned <= had + caller.bytes_left_for_members();
}

// Who is not in the leader's list gets an empty assignment.
void store_assignment(const Shard& shard, Step& step, ClassicGroup& group,
                      const wire::SyncGroupRequest& request) {
  std::map<std::string_view, const base::SharedBytes*> assignments;
  for (const auto& one : request.assignments) assignments[one.member_id] = &one.assignment;
  GroupMetadata value = metadata_of(shard, step, group, [&](const Member& member) {
    const auto found = base::planted(base::PlantedBug::kOneAssignmentForAll)
                           ? assignments.begin()
                           : assignments.find(member.id);
    return found == assignments.end() ? base::SharedBytes{} : found->second->compacted();
  });
  step.records.push_back(GroupRecord{.group = group.id(), .value = value});
  step.sequels.push_back(AssignmentStored{.group = group.id(), .value = std::move(value)});
}

}  // namespace

void sync_group(Shard& shard, Step& step, const Caller& caller,
                const wire::SyncGroupRequest& request) {
  const Waiting waiting{.token = caller.token, .version = caller.version};
  if (caller.version >= kProtocolRequiredVersion &&
      (!request.protocol_type || !request.protocol_name)) {
    return refuse_sync(step, waiting, ErrorCode::kInconsistentGroupProtocol);
  }
  if (request.group_id.empty()) return refuse_sync(step, waiting, ErrorCode::kInvalidGroupId);
  ClassicGroup* group = shard.live.find(request.group_id);
  if (group == nullptr && consumer_group(shard, request.group_id) != nullptr) {
    return sync_consumer_group(shard, step, caller, request);
  }
  if (group == nullptr || group->is(GroupState::kEmpty)) {
    return refuse_sync(step, waiting, ErrorCode::kUnknownMemberId);
  }
  const ErrorCode error = check_sync(*group, request);
  if (error != ErrorCode::kNone) return refuse_sync(step, waiting, error);

  if (!has_room_for_assignments(*group, shard.durable.group(request.group_id), caller, request)) {
    step.group_refused = true;
    return refuse_sync(step, waiting, ErrorCode::kCoordinatorNotAvailable);
  }

  Member& member = *group->find(request.member_id);
  group->pending_syncs.erase(member.id);
  if (group->is(GroupState::kStable)) {
    wire::SyncGroupResponse response;
    response.protocol_type = group->protocol_type();
    response.protocol_name = group->protocol();
    response.assignment = member.assignment;
    return step.answer(waiting, std::move(response));
  }
  if (const auto before = std::exchange(member.sync, waiting)) {
    refuse_sync(step, *before, ErrorCode::kRebalanceInProgress);
  }
  if (group->is_leader(member.id)) store_assignment(shard, step, *group, request);
}

void heartbeat(Shard& shard, Step& step, const Caller& caller,
               const wire::HeartbeatRequest& request) {
  wire::HeartbeatResponse response;
  ClassicGroup* group = shard.live.find(request.group_id);
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::kInvalidGroupId;
  } else if (group == nullptr && consumer_group(shard, request.group_id) != nullptr) {
    return beat_in_consumer_group(shard, step, caller, request);
  } else if (group == nullptr) {
    response.error_code = ErrorCode::kUnknownMemberId;
  } else {
    response.error_code = group->check_member(request.member_id, request.group_instance_id);
    if (response.error_code == ErrorCode::kNone && request.generation_id != group->generation()) {
      response.error_code = ErrorCode::kIllegalGeneration;
    }
    if (response.error_code == ErrorCode::kNone) {
      restart_session(step, *group, *group->find(request.member_id));
      if (group->is(GroupState::kPreparingRebalance)) {
        response.error_code = ErrorCode::kRebalanceInProgress;
      }
    }
  }
  step.answers.push_back({.token = caller.token, .response = response});
}

}  // namespace moldau::coord
