// Revokes the delegation tokens that were created by or for a SASL/PLAIN user, once that user is
// removed. Each such token is bound to the node or the edge (a proxy near distant clients) that
// defines the user. No other node can notice the removal, since the user may be only in that one
// configuration file. A token that is not bound yet, such as one of an older release, is bound to
// the first node or edge that has its user. The tasks run on the shard's loop.
#pragma once

#include <string>

#include "apis/api_context.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

// follow_node_tokens() binds and revokes the tokens of this node's PLAIN users, and must run on
// loop 0. follow_edge_tokens() does the same for the users of the edge that has logged in as
// `principal`; `told` is that edge's list of users, as edge_users_bytes() encodes it. Both run
// until `stop` is stopped.
rt::Task<> follow_node_tokens(ApiContext* shard, rt::StopToken stop);
rt::Task<> follow_edge_tokens(ApiContext* shard, std::string principal, base::SharedBytes told,
                              rt::StopToken stop);

}  // namespace moldau::broker
