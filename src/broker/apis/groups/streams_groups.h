// The requests of streams groups (KIP-1071). On the loop of the connection.
#pragma once

#include <string_view>

#include "rt/task.h"
#include "server/request_context.h"
#include "wire/streams_group_describe_request.h"
#include "wire/streams_group_describe_response.h"
#include "wire/streams_group_heartbeat_request.h"
#include "wire/streams_group_heartbeat_response.h"
#include "wire/streams_group_topology_description_update_request.h"
#include "wire/streams_group_topology_description_update_response.h"

namespace moldau::broker {

class ApiContext;

// What an operator must do before streams groups are served; empty when they are served.
[[nodiscard]] std::string_view why_no_streams_groups(const ApiContext& shard);
// Whether the principal may describe each topic of the group's topology.
[[nodiscard]] bool may_see_topology(const ApiContext& shard, const RequestContext& context,
                                    const wire::StreamsGroupDescribeResponse::Topology& topology);

// It creates the topology's internal topics in the name of the caller.
rt::Task<wire::StreamsGroupHeartbeatResponse> handle_streams_group_heartbeat(
    ApiContext* shard, RequestContext context, wire::StreamsGroupHeartbeatRequest request);
// In group_admin.cc.
rt::Task<wire::StreamsGroupDescribeResponse> handle_streams_group_describe(
    ApiContext* shard, RequestContext context, wire::StreamsGroupDescribeRequest request);
// Kafka passes the description to a Java plug-in. We respond as it does without one.
rt::Task<wire::StreamsGroupTopologyDescriptionUpdateResponse> handle_topology_description_update(
    ApiContext* shard, RequestContext context,
    wire::StreamsGroupTopologyDescriptionUpdateRequest request);

}  // namespace moldau::broker
