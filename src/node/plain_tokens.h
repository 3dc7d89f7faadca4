// Revokes the delegation tokens that were created by or for a PLAIN user, once the node or the edge
// to which they are bound no longer has that user. Nobody else can tell, since the user may stand
// only in that file. A token that is not bound yet, such as one of an older release, is bound to
// the first that has its user. On the shard's loop.
#pragma once

#include <string>

#include "apis/api_context.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

// Both run until `stop`. The first needs loop 0.
rt::Task<> follow_node_tokens(ApiContext* shard, rt::StopToken stop);
rt::Task<> follow_edge_tokens(ApiContext* shard, std::string principal, base::SharedBytes told,
                              rt::StopToken stop);

}  // namespace moldau::broker
