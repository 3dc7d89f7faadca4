#include "apis/api.h"

#include <algorithm>

#include "apis/api_context.h"
#include "apis/handlers.h"
#include "apis/served_apis.h"
#include "wire/frame.h"
#include "wire/registry.h"
#include "wire/response_header.h"

namespace moldau::broker {
namespace {

// tests/memory/test_every_request.py holds these against what the handlers take.
constexpr std::size_t kEntryBytes = 512;
constexpr std::size_t kCopiesOfInheritedBytes = 2;
// Up to here a request is not worth the search for its row.
constexpr std::size_t kFewEntries = 16;

std::size_t entry_bytes_of(ApiContext& shard, const RequestContext& context) {
  const Api* api =
      shard.apis().find(static_cast<std::int16_t>(context.api_key), context.listener->kind);
  return api == nullptr ? kEntryBytes : api->entry_bytes.value_or(kEntryBytes);
}

// The protocol has no response that refuses a request without listing its entries.
Answer refuse_unfit(ApiContext& shard, const RequestContext& context, std::string_view why) {
  shard.peer_log().write(base::LogLevel::kWarn,
                         "closing the connection from {}: the {} request of {} names more than the "
                         "node has memory for: {}",
                         {context.peer.to_string(), wire::find_api(context.api_key)->name,
                          context.principal.to_string(), why});
  return {.frame = std::nullopt, .close = true};
}

}  // namespace

std::optional<Answer> charge_request(ApiContext& shard, const Request& request,
                                     const wire::Reader& in) {
  if (request.share == nullptr) return std::nullopt;
  const RequestContext& context = request.context;
  const std::size_t each = in.entries() <= kFewEntries ? 0 : entry_bytes_of(shard, context);
  std::size_t bytes = in.decoded_bytes() * kServedPerDecodedByte;
  if (each > 0) {
    bytes = std::max(bytes, in.entries() * each) + (in.inherited_bytes() * kCopiesOfInheritedBytes);
    const std::size_t most = shard.limits().served_bytes_max;
    if (bytes > most) {
      return refuse_unfit(shard, context,
                          "its " + std::to_string(in.entries()) + " entries would take " +
                              std::to_string(bytes) + " bytes of " + std::to_string(most) +
                              "; send it in parts, or raise socket.request.max.bytes");
    }
    const bool of_node = context.forwarded || (context.listener->kind == ListenerKind::kBroker &&
                                               request.share->is_of(shard.frame_budget_of_nodes()));
    if (!of_node && !request.share->reserve(bytes, 2 * most)) {
      return refuse_unfit(shard, context, "other large requests hold it; send it again");
    }
  }
  request.share->add(in.decoded_bytes(), bytes);
  if (may_wait_for_others(context.api_key)) request.share->park();
  return std::nullopt;
}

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
    return refuse_unfit(
        shard, context,
        "it is too large to decode; send it in parts, or raise socket.request.max.bytes");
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
