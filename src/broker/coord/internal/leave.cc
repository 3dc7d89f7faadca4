#include <utility>

#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/membership.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;
using MemberIdentity = wire::LeaveGroupRequest::MemberIdentity;

// From version 3 several members can leave at once, also by instance id alone (KIP-345).
constexpr std::int16_t kBatchVersion = 3;

ErrorCode leave(Step& step, ClassicGroup& group, const MemberIdentity& identity) {
  std::string member_id = identity.member_id;
  if (member_id.empty()) {
    // An administrator removes a static member.
    const std::string* found =
        identity.group_instance_id ? group.static_member(*identity.group_instance_id) : nullptr;
    if (found == nullptr) return ErrorCode::kUnknownMemberId;
    member_id = *found;
  } else {
    if (group.remove_pending(member_id)) return ErrorCode::kNone;
    const ErrorCode error = group.check_member(member_id, identity.group_instance_id);
    if (error != ErrorCode::kNone) return error;
  }
  remove_member(step, group, member_id);
  return ErrorCode::kNone;
}

// Why the first of them left, for the log.
std::string reason_of(const std::vector<MemberIdentity>& identities) {
  std::string text = "members left";
  if (!identities.empty() && identities.front().reason) {
    text += "; client reason: " + identities.front().reason->substr(0, 255);
  }
  return text;
}

// Whether at least one has left.
bool leave_all(Step& step, ClassicGroup* group, const std::vector<MemberIdentity>& identities,
               wire::LeaveGroupResponse& response) {
  bool left = false;
  for (const MemberIdentity& identity : identities) {
    const ErrorCode error =
        group == nullptr ? ErrorCode::kUnknownMemberId : leave(step, *group, identity);
    left = left || error == ErrorCode::kNone;
    response.members.push_back({.member_id = identity.member_id,
                                .group_instance_id = identity.group_instance_id,
                                .error_code = error,
                                .unknown_tags = {}});
  }
  return left;
}

}  // namespace

void leave_group(Shard& shard, Step& step, const Caller& caller,
                 const wire::LeaveGroupRequest& request) {
  wire::LeaveGroupResponse response;
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::kInvalidGroupId;
    return step.answers.push_back({.token = caller.token, .response = std::move(response)});
  }
  const bool batch = caller.version >= kBatchVersion;
  std::vector<MemberIdentity> single;
  if (!batch) single.emplace_back().member_id = request.member_id;
  const std::vector<MemberIdentity>& identities = batch ? request.members : single;

  ClassicGroup* group = shard.live.find(request.group_id);
  if (consumer_group(shard, request.group_id) != nullptr) {
    leave_consumer_group(shard, step, request.group_id, identities, response);
  } else if (leave_all(step, group, identities, response) && !group->is(GroupState::kEmpty)) {
    rebalance(shard, step, *group, reason_of(identities));
  }
  if (!batch) {
    response.error_code = response.members.front().error_code;
    response.members.clear();
  }
  // When the last one leaves, that is written first.
  auto& answers = step.records.empty() ? step.answers : step.held_back;
  answers.push_back({.token = caller.token, .response = std::move(response)});
}

}  // namespace moldau::coord
