// What all splitters share.
#include "gateway/internal/split.h"

#include "apis/api_context.h"
#include "wire/registry.h"

namespace moldau::broker::gateway {

Split whole_for(const Cutting& cutting, base::BrokerId node) {
  Split split;
  split.parts.push_back({.node = node, .frame = base::ByteChain(cutting.request->frame)});
  return split;
}

Answer refuse_of_nodes(ApiContext& shard, const RequestContext& context) {
  shard.peer_log().write(
      base::LogLevel::kWarn,
      "closing the connection from {} on listener {}: only nodes send {} in "
      "this form, and they cannot use a listener with moldau.routing=any",
      {context.peer.to_string(), context.listener->name, wire::find_api(context.api_key)->name});
  return {.frame = std::nullopt, .close = true};
}

bool Sieve::drops(base::BrokerId node) {
  if (only_) return node != *only_;
  if (std::ranges::count(nodes_, node) == 0) nodes_.push_back(node);
  return false;
}

}  // namespace moldau::broker::gateway
