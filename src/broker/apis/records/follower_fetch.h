// Fetch by followers. The loop of the connection keeps the session and sends each loop what has
// changed for its partitions. It visits another loop only when that one reports a change, and waits
// for such reports itself, unless a single loop has all partitions of the session.
// Quotas and the limits of clients do not apply.
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class ApiContext;

// Negative for a consumer.
[[nodiscard]] inline base::BrokerId follower_of(const wire::FetchRequest& request) {
  return std::max(request.replica_id, request.replica_state.replica_id);
}

// Whether the fetch comes from a broker of this cluster.
[[nodiscard]] bool is_from_broker(const ApiContext& shard, const RequestContext& context,
                                  const wire::FetchRequest& request);

// `waited` grows by the time that the fetch waited for records.
rt::Task<wire::FetchResponse> handle_follower_fetch(ApiContext* shard,
                                                    const RequestContext* context,
                                                    wire::FetchRequest request,
                                                    base::Duration* waited);

}  // namespace moldau::broker
