// Requests 83 to 87 as calls, one for each partition, and how they reach the share coordinators of
// this broker. Any loop.
#pragma once

#include <vector>

#include "coord/share_state.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/delete_share_group_state_request.h"
#include "wire/delete_share_group_state_response.h"
#include "wire/initialize_share_group_state_request.h"
#include "wire/initialize_share_group_state_response.h"
#include "wire/read_share_group_state_request.h"
#include "wire/read_share_group_state_response.h"
#include "wire/read_share_group_state_summary_request.h"
#include "wire/read_share_group_state_summary_response.h"
#include "wire/write_share_group_state_request.h"
#include "wire/write_share_group_state_response.h"

namespace moldau::broker {

class ApiContext;

// A result for each call, in their order; NOT_COORDINATOR where its coordinator is elsewhere.
rt::Task<std::vector<coord::ShareStateResult>> call_own_share_coordinators(
    ApiContext* shard, std::vector<coord::ShareStateCall> calls);
// One request to another broker. The calls have one kind and one group, and differ in their keys.
// NETWORK_EXCEPTION: no response came, and the request may yet arrive.
rt::Task<std::vector<coord::ShareStateResult>> call_share_coordinators_of(
    ApiContext* shard, base::BrokerId broker, std::vector<coord::ShareStateCall> calls);

rt::Task<wire::InitializeShareGroupStateResponse> handle_initialize_share_state(
    ApiContext* shard, RequestContext context, wire::InitializeShareGroupStateRequest request);
rt::Task<wire::ReadShareGroupStateResponse> handle_read_share_state(
    ApiContext* shard, RequestContext context, wire::ReadShareGroupStateRequest request);
rt::Task<wire::WriteShareGroupStateResponse> handle_write_share_state(
    ApiContext* shard, RequestContext context, wire::WriteShareGroupStateRequest request);
rt::Task<wire::DeleteShareGroupStateResponse> handle_delete_share_state(
    ApiContext* shard, RequestContext context, wire::DeleteShareGroupStateRequest request);
rt::Task<wire::ReadShareGroupStateSummaryResponse> handle_summarize_share_state(
    ApiContext* shard, RequestContext context, wire::ReadShareGroupStateSummaryRequest request);

}  // namespace moldau::broker
