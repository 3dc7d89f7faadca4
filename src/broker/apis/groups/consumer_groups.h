// The requests of groups of the consumer protocol (KIP-848), and offsets in transactions. On the
// loop of the connection.
#pragma once

#include <string_view>

#include "rt/task.h"
#include "server/request_context.h"
#include "wire/consumer_group_describe_request.h"
#include "wire/consumer_group_describe_response.h"
#include "wire/consumer_group_heartbeat_request.h"
#include "wire/consumer_group_heartbeat_response.h"
#include "wire/txn_offset_commit_request.h"
#include "wire/txn_offset_commit_response.h"

namespace moldau::broker {

class ApiContext;

// What an operator must do before the consumer protocol is served; empty when it is served.
[[nodiscard]] std::string_view why_no_consumer_protocol(const ApiContext& shard);

rt::Task<wire::ConsumerGroupHeartbeatResponse> handle_consumer_group_heartbeat(
    ApiContext* shard, RequestContext context, wire::ConsumerGroupHeartbeatRequest request);
// In group_admin.cc.
rt::Task<wire::ConsumerGroupDescribeResponse> handle_consumer_group_describe(
    ApiContext& shard, RequestContext context, wire::ConsumerGroupDescribeRequest request);
// In group_offsets.cc.
rt::Task<wire::TxnOffsetCommitResponse> handle_txn_offset_commit(
    ApiContext& shard, RequestContext context, wire::TxnOffsetCommitRequest request);

}  // namespace moldau::broker
