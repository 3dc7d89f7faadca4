// The handlers of ShareFetch and ShareAcknowledge. On the loop of the connection.
#pragma once

#include "apis/api.h"
#include "share_leader/loop_shares.h"

namespace moldau::broker::share_leader {

rt::Task<Answer> serve_share_fetch(NodeShares* node, ApiContext* shard, Request request);
rt::Task<Answer> serve_share_acknowledge(NodeShares* node, ApiContext* shard, Request request);

}  // namespace moldau::broker::share_leader
