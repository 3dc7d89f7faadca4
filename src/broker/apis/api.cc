#include "apis/api.h"

#include <algorithm>
#include <functional>
#include <string>

#include "apis/api_context.h"
#include "apis/handlers.h"
#include "apis/served_apis.h"
#include "server/request_gate.h"
#include "wire/frame.h"
#include "wire/registry.h"
#include "wire/response_header.h"

namespace moldau::broker {
namespace {

// tests/memory/test_every_request.py holds these against what the handlers take.
constexpr std::size_t kEntryBytes = 512;
constexpr std::size_t kCopiesOfInheritedBytes = 3;
// Those copies for one entry, with the longest name of a topic and a long client id.
constexpr std::size_t kUsualNameBytes = 1024;
// An assignment has a member's id of 37 bytes or more, and decodes to less than this for each byte.
constexpr std::size_t kUsualDecodedPerMemberByte = 4;
// Up to here a request is not worth the search for its row.
constexpr std::size_t kFewEntries = 16;
constexpr std::string_view kHeldByOthers = "other large requests hold it; send it again";

const Api* row_to_charge(ApiContext& shard, const RequestContext& context) {
  return shard.apis().find(static_cast<std::int16_t>(context.api_key), context.listener->kind);
}

// A routed listener also cuts a request into parts, and merges their responses.
std::size_t with_routing(const RequestContext& context, std::size_t bytes) {
  return bytes + (context.listener->routed ? bytes / 2 : 0);
}

// The protocol has no response that refuses a request without listing its entries.
Answer refuse_unfit(ApiContext& shard, const RequestContext& context, std::string_view why) {
  shard.peer_log().write(base::LogLevel::kWarn,
                         "closing the connection from {}: the {} request of {} does not fit into "
                         "the node's memory: {}",
                         {context.peer.to_string(), wire::find_api(context.api_key)->name,
                          context.principal.to_string(), why});
  return {.frame = std::nullopt, .close = true};
}

// A loop starts no large request while others take its budget. But each loop may start one of any
// size and all brief ones, and a request that parks holds back nobody.
bool is_beyond_loop(ApiContext& shard, const Request& request, std::size_t bytes) {
  const wire::ApiKey key = request.context.api_key;
  if (may_wait_for_others(key)) return shard.parks_too_many();
  const FrameBudget& budget = shard.frame_budget();
  return bytes > budget.bytes_max() ||
         (is_brief(key, request.frame.size()) && budget.serves_too_much(*request.share));
}

bool reserve_on_node(ApiContext& shard, const Request& request, std::size_t bytes,
                     std::size_t decoded_bytes, bool has_long_names) {
  if (!shard.limits().in_container) return true;
  const RequestContext& context = request.context;
  const wire::ApiKey key = context.api_key;
  const std::size_t of_one = shard.limits().served_bytes_max;
  if (may_wait_for_others(key) && has_long_names) return request.share->reserve(bytes, of_one);
  // These wait for as long as their group likes, so they must leave room for all others. Those of
  // real members are bounded by their frames, and need none.
  if (const Api* api = row_to_charge(shard, context); api != nullptr && api->awaits_group) {
    return decoded_bytes <= kUsualDecodedPerMemberByte * request.frame.size() ||
           request.share->reserve(bytes, of_one);
  }
  if (may_wait_for_others(key)) request.share->weigh_parked(bytes);
  const bool of_node = context.forwarded || (context.listener->kind == ListenerKind::kBroker &&
                                             request.share->is_of(shard.frame_budget_of_nodes()));
  if (of_node || !is_beyond_loop(shard, request, bytes)) return true;
  // Large ones leave room for the fetches of ordinary consumers.
  const bool small = request.frame.size() <= kSmallFrameBytes;
  return request.share->reserve(bytes, (2 * of_one) + (small ? of_one / 2 : 0));
}

}  // namespace

std::optional<Answer> charge_request(ApiContext& shard, const Request& request,
                                     const wire::Reader& in) {
  if (request.share == nullptr) return std::nullopt;
  const RequestContext& context = request.context;
  const std::size_t entries = in.entries();
  const Api* api = entries <= kFewEntries ? nullptr : row_to_charge(shard, context);
  const std::size_t each = api == nullptr ? 0 : api->entry_bytes.value_or(kEntryBytes);
  const std::size_t copies = api == nullptr || api->copies_names ? kCopiesOfInheritedBytes : 0;
  const std::size_t names = (in.inherited_bytes() * copies) + (entries * context.client_id.size());
  const std::size_t long_names = names - std::min(names, entries * kUsualNameBytes);
  const std::size_t bytes = (in.decoded_bytes() * kServedPerDecodedByte) + (entries * each) + names;
  // Unknown tagged fields are no entries.
  const bool has_many_tags = api == nullptr && in.decoded_bytes() > 2 * kSmallFrameBytes;
  const bool is_limited = each > 0 || long_names > 0 || has_many_tags;
  if (const std::size_t most = shard.limits().served_bytes_max; is_limited && bytes > most) {
    return refuse_unfit(shard, context,
                        "its " + std::to_string(entries) + " entries would take " +
                            std::to_string(bytes) + " bytes, and the limit is " +
                            std::to_string(most) +
                            "; send it in parts, or raise socket.request.max.bytes");
  }
  const std::size_t served = with_routing(context, bytes);
  // Long names count like the frame, which also holds without a container and while it is parked.
  request.share->add(in.decoded_bytes() + long_names, served);
  if (may_wait_for_others(context.api_key)) request.share->park();
  if (is_limited && !reserve_on_node(shard, request, served, in.decoded_bytes(), long_names > 0)) {
    return refuse_unfit(shard, context, kHeldByOthers);
  }
  return std::nullopt;
}

std::optional<Answer> charge_session(ApiContext& shard, const Request& request, std::size_t bytes) {
  if (request.share == nullptr || bytes <= kFewEntries * kEntryBytes ||
      reserve_on_node(shard, request, with_routing(request.context, bytes), 0, false)) {
    return std::nullopt;
  }
  return refuse_unfit(shard, request.context, kHeldByOthers);
}

std::optional<Answer> charge_member(ApiContext& shard, const Request& request,
                                    const base::GroupId& group, std::string_view member) {
  const bool counts = shard.limits().in_container && request.overdrawn != nullptr;
  // A routed listener reads a request twice.
  if (!counts || member.empty() || *request.overdrawn) return std::nullopt;
  // With the principal, or anybody could use up the count of another's member.
  std::string key = request.context.principal.name;
  key.append(1, '\0').append(group.view()).append(1, '\0').append(member);
  *request.overdrawn = shard.answer_budget().count_for_member(std::hash<std::string>()(key));
  if (*request.overdrawn) return std::nullopt;
  return refuse_unfit(shard, request.context,
                      "its member has other requests under way; read their responses first");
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
