#include "apis/api.h"

#include <algorithm>

#include "apis/api_context.h"
#include "apis/handlers.h"
#include "wire/frame.h"
#include "wire/response_header.h"

namespace moldau::broker {

void encode_response_header(const RequestContext& context, wire::Writer& out) {
  const wire::ResponseHeader header{.correlation_id = context.correlation_id};
  encode(header, wire::response_header_version(context.api_key, context.api_version), out);
}

std::size_t decoded_bytes_max(const Request& request) {
  const std::size_t dense = kDecodedBytesPerFrameByte * request.frame.size();
  const std::size_t free = request.share == nullptr ? 0 : request.share->free_bytes();
  const std::size_t most = request.share == nullptr
                               ? wire::kDecodedBytesDefault
                               : request.share->added_bytes_max(wire::kDecodedBytesDefault);
  return std::min(std::max({dense, free, kDecodedBytesMin}), most);
}

bool has_quotas(const ApiContext& shard) { return shard.quotas().enabled(); }

rt::Task<base::Milliseconds32> pause_after_request(ApiContext& shard, RequestContext context) {
  co_return co_await shard.quotas().pause_after_request(std::move(context));
}

Answer refuse_malformed(ApiContext& shard, const RequestContext& context, const wire::Reader& in) {
  if (shard.limits().in_container && in.status().error() == wire::WireError::kOverBudget) {
    shard.peer_log().write(
        base::LogLevel::kWarn,
        "closing the connection from {}: its request with api key {} names more than the node has "
        "memory for; send it in parts, or raise socket.request.max.bytes",
        {context.peer.to_string(), static_cast<std::int16_t>(context.api_key)});
    return {.frame = std::nullopt, .close = true};
  }
  shard.peer_log().write(
      base::LogLevel::kWarn,
      "closing the connection from {}: malformed request, api key {} version {}, at byte {} of its "
      "body: {}",
      {context.peer.to_string(), static_cast<std::int16_t>(context.api_key), context.api_version,
       in.error_position(), to_string(in.status().error())});
  return {.frame = std::nullopt, .close = true};
}

Answer refuse_unencodable(ApiContext& shard, const RequestContext& context, wire::WireError error) {
  LOG_ERROR(
      shard.loop().log(), "network",
      "closing the connection from {}: the answer to api key {} version {} cannot be encoded: "
      "{}; please report this",
      context.peer.to_string(), static_cast<std::int16_t>(context.api_key), context.api_version,
      to_string(error));
  return {.frame = std::nullopt, .close = true};
}

}  // namespace moldau::broker
