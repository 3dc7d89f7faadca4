// JoinGroup, SyncGroup, Heartbeat and LeaveGroup: the life of a member. Order of checks as in
// KafkaApis.scala (4.4).
#include "apis/ask_coordinator.h"
#include "apis/groups/group_audit.h"
#include "apis/handlers.h"

namespace moldau::broker {
namespace {

// From here on a SyncGroup names the protocol that the member believes in.
constexpr std::int16_t kProtocolVersion = 5;

template <class Request>
rt::Task<GroupResponse<Request>> serve_member(ApiContext& shard, RequestContext context,
                                              Request request) {
  if (!may(shard, context, Operation::kRead, request.group_id)) {
    co_return coord::refusal(request, context.api_version,
                             wire::ErrorCode::kGroupAuthorizationFailed);
  }
  co_return co_await ask_coordinator(shard, std::move(context), std::move(request));
}

}  // namespace

rt::Task<wire::JoinGroupResponse> handle_join_group(ApiContext& shard, RequestContext context,
                                                    wire::JoinGroupRequest request) {
  co_return co_await serve_member(shard, std::move(context), std::move(request));
}

rt::Task<wire::SyncGroupResponse> handle_sync_group(ApiContext& shard, RequestContext context,
                                                    wire::SyncGroupRequest request) {
  const bool has_protocol = request.protocol_type && request.protocol_name;
  if (context.api_version >= kProtocolVersion && !has_protocol) {
    co_return coord::refusal(request, context.api_version,
                             wire::ErrorCode::kInconsistentGroupProtocol);
  }
  co_return co_await serve_member(shard, std::move(context), std::move(request));
}

rt::Task<wire::HeartbeatResponse> handle_heartbeat(ApiContext& shard, RequestContext context,
                                                   wire::HeartbeatRequest request) {
  co_return co_await serve_member(shard, std::move(context), std::move(request));
}

rt::Task<wire::LeaveGroupResponse> handle_leave_group(ApiContext& shard, RequestContext context,
                                                      wire::LeaveGroupRequest request) {
  const bool by_admin = removes_others(request);
  const base::GroupId group = request.group_id;
  auto response = co_await serve_member(shard, context, std::move(request));
  if (by_admin) audit_removal(shard, context, group, response);
  co_return response;
}

}  // namespace moldau::broker
