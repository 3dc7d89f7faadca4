// Handles DescribeQuorum on a controller. A request with wire::kClockTag is instead a node's report
// of its clock, and its response holds only the controller's judgement of that clock.
#pragma once

#include "rt/task.h"
#include "server/request_context.h"
#include "wire/describe_quorum_request.h"
#include "wire/describe_quorum_response.h"

namespace moldau::broker {

class ApiContext;

rt::Task<wire::DescribeQuorumResponse> handle_describe_quorum(ApiContext* shard,
                                                              RequestContext context,
                                                              wire::DescribeQuorumRequest request);

}  // namespace moldau::broker
