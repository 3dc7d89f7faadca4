// The markers that end a transaction on its partitions (WriteTxnMarkers): how a coordinator gets
// them to a leader, and how the leader writes them. Any loop.
#pragma once

#include <optional>

#include "base/ids.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/write_txn_markers_request.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::broker {

class ApiContext;

// One attempt, also with this broker as the leader. Nothing when no response came.
rt::Task<std::optional<wire::WriteTxnMarkersResponse>> send_markers(
    ApiContext* shard, base::BrokerId leader, wire::WriteTxnMarkersRequest request);

// Responds when each marker is committed or has failed.
rt::Task<wire::WriteTxnMarkersResponse> handle_write_txn_markers(
    ApiContext& shard, RequestContext context, wire::WriteTxnMarkersRequest request);

}  // namespace moldau::broker
