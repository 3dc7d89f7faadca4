// The responses that the entry makes itself and then shows through the client's view. The loop of
// the connection.
#pragma once

#include "gateway/internal/view.h"
#include "server/request.h"
#include "tunnel/tunnels.h"
#include "wire/api_key.h"
#include "wire/api_versions_response.h"

namespace moldau::broker {
class ApiContext;
}

namespace moldau::broker::gateway {

struct Sight {
  ApiContext* shard;
  const tunnel::Tunnels* tunnels;
  View view;
  // False if the single view may name no other replica than its one node.
  bool names_followers;
};

using Rewrite = Answer (*)(const Sight& sight, const RequestContext& context, Answer original);
// Null for an API whose response names no node.
[[nodiscard]] Rewrite rewrite_of(wire::ApiKey key);

void keep_common_versions(wire::ApiVersionsResponse& ours, const wire::ApiVersionsResponse& theirs);

}  // namespace moldau::broker::gateway
