// ShareGroupHeartbeat and ShareGroupDescribe. On the loop of the connection.
#pragma once

#include "rt/task.h"
#include "server/request_context.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"
#include "wire/share_group_heartbeat_request.h"
#include "wire/share_group_heartbeat_response.h"

namespace moldau::broker {

class ApiContext;

rt::Task<wire::ShareGroupHeartbeatResponse> handle_share_group_heartbeat(
    ApiContext* shard, RequestContext context, wire::ShareGroupHeartbeatRequest request);
rt::Task<wire::ShareGroupDescribeResponse> handle_share_group_describe(
    ApiContext* shard, RequestContext context, wire::ShareGroupDescribeRequest request);

}  // namespace moldau::broker
