// The handler of DescribeQuorum on a controller. With wire::kClockTag the request is a node's
// report of its clock instead, and gets only a verdict.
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
