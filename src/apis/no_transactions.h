// What the node's log says when a client asks for transactions, which are not served: such a client
// ends with an error that does not name its cause. On the loop of the connection.
#pragma once

#include <string_view>

#include "apis/api_context.h"
#include "server/request_context.h"

namespace moldau::broker {

inline void tell_no_transactions(ApiContext& shard, const RequestContext& context,
                                 std::string_view transactional_id) {
  shard.peer_log().write(
      base::LogLevel::kWarn,
      "{} (client id {}) asks for the transactional id {}: transactions are not served by this "
      "version; use an idempotent producer without transactional.id",
      {context.peer.to_string(), context.client_id, transactional_id});
}

}  // namespace moldau::broker
