// Routes a request as its row of the API table says, and sends the parts of those that are split.
#include "gateway/internal/router.h"

#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/served_apis.h"
#include "gateway/gateway.h"
#include "gateway/internal/frames.h"
#include "gateway/internal/rewrite.h"
#include "wire/api_versions_request.h"
#include "wire/create_topics_request.h"
#include "wire/registry.h"

namespace moldau::broker::gateway {
namespace {

Splitter splitter_of(wire::ApiKey key, Routing routing) {
  switch (routing) {
    case Routing::kLeader:
      return leader_splitter(key);
    case Routing::kGroup:
      return group_splitter(key);
    case Routing::kTransaction:
      return transaction_splitter(key);
    case Routing::kNamedNode:
      return named_node_splitter(key);
    case Routing::kAllNodes:
      return all_nodes_splitter(key);
    default:
      return nullptr;
  }
}

Impatience impatience_of(wire::ApiKey key) {
  if (may_wait_for_others(key)) return Impatience::kLeave;
  // The client sends it again elsewhere. Without KIP-890, a late one would end the next
  // transaction.
  return key == wire::ApiKey::kEndTxn ? Impatience::kDropUnsent : Impatience::kWait;
}

rt::Task<Answer> respond_with(Answer ready) { co_return ready; }

// The single view shows one broker, and programs give their own topics no more replicas than they
// see brokers. The handler refuses a request that cannot be read.
void take_one_replica_as_default(Request& request) {
  wire::CreateTopicsRequest create;
  wire::Reader in(request.frame.slice(request.body_from), decoded_bytes_max(request));
  if (!decode(create, request.context.api_version, in)) return;
  for (auto& topic : create.topics) {
    if (topic.replication_factor == 1 && topic.assignments.empty()) topic.replication_factor = -1;
  }
  if (const auto frame = frame_of(request, create)) request.frame = frame->flatten();
}

}  // namespace

Router::Router(ApiContext& shard, tunnel::Tunnels& tunnels, NewestMetadata& newest,
               ClientConnection& connection)
    : shard_(&shard),
      tunnels_(&tunnels),
      newest_(&newest),
      targets_(shard, tunnels, connection),
      moved_topics_(shard, connection) {}

View Router::view(const RequestContext& context) const {
  const ListenerInfo& listener = *context.listener;
  bool real = listener.view == config::RoutingView::kReal;
  if (listener.view == config::RoutingView::kAuto) {
    // An edge responds to ApiVersions itself, and tells the software when it opens the stream.
    const tunnel::Opening* edge = context.relayed;
    real = needs_real_view(context.client_id) ||
           copes_.value_or(edge != nullptr &&
                           copes_with_real_view(edge->software_name, edge->software_version));
  }
  return {!real, listener.advertised};
}

[[clang::coro_wrapper]] rt::Task<Answer> Router::serve(Request request) {
  if (given_up_) return respond_with({.frame = std::nullopt, .close = true});
  const wire::ApiKey key = request.context.api_key;
  if (key == wire::ApiKey::kProduce) return relay_produce(this, std::move(request));
  if (key == wire::ApiKey::kFetch) return relay_fetch(this, std::move(request));
  if (key == wire::ApiKey::kShareFetch) return relay_share_fetch(this, std::move(request));
  if (key == wire::ApiKey::kShareAcknowledge) {
    return relay_share_acknowledge(this, std::move(request));
  }
  // A cluster with too few brokers for its default would refuse the topic.
  if (key == wire::ApiKey::kCreateTopics && view(request.context).is_single() &&
      std::cmp_greater_equal(shard_->image()->brokers().size(),
                             shard_->broker().config().topics.replication_factor)) {
    take_one_replica_as_default(request);
  }
  const Routing routing =
      shard_->apis().find(static_cast<std::int16_t>(key), ListenerKind::kBroker)->routing;
  if (routing == Routing::kView) return serve_through_view(std::move(request));
  if (routing == Routing::kRefused) return respond_with(refuse_of_nodes(*shard_, request.context));
  if (splitter_of(key, routing) != nullptr) return serve_parts(std::move(request), routing);
  return shard_->serve_request(std::move(request));
}

Answer Router::give_up(const RequestContext& context, base::BrokerId node, std::string_view why) {
  if (!std::exchange(given_up_, true) && !context.peer_gone.stop_requested()) {
    shard_->peer_log().write(base::LogLevel::kWarn,
                             "closing the connection from {} on listener {}: its {} request has no "
                             "response of broker {}: {}",
                             {context.peer.to_string(), context.listener->name,
                              wire::find_api(context.api_key)->name, node.value(), why});
  }
  return {.frame = std::nullopt, .close = true};
}

// The handler refuses what is malformed, or of an unknown version.
void Router::hear_introduction(const Request& request) {
  wire::ApiVersionsRequest told;
  wire::Reader in(request.frame.slice(request.body_from));
  const std::int16_t version = request.context.api_version;
  const bool known = version >= 0 && version <= wire::ApiVersionsRequest::kStableVersion;
  if (!known || !decode(told, version, in) || told.client_software_name.empty()) return;
  copes_ = copes_with_real_view(told.client_software_name, told.client_software_version);
  bears_unlisted_ =
      bears_unlisted_replicas(told.client_software_name, told.client_software_version);
  intended_ = told.node_id;
}

rt::Task<Answer> Router::serve_through_view(Request request) {
  if (request.context.api_key == wire::ApiKey::kApiVersions) hear_introduction(request);
  const RequestContext context = request.context;
  Answer original = co_await shard_->serve_request(std::move(request));
  const tunnel::Opening* edge = context.relayed;
  // Clients of Metadata's version 0 look every replica up in the list of brokers. So does
  // kafka-go's Client, which names no software and by default has no client id.
  const bool is_nameless = context.client_id.empty() && !copes_.has_value() &&
                           (edge == nullptr || edge->software_name.empty());
  const bool looks_up =
      context.api_key == wire::ApiKey::kMetadata && (context.api_version == 0 || is_nameless);
  const bool names_followers =
      !looks_up && bears_unlisted_ &&
      (edge == nullptr || bears_unlisted_replicas(edge->software_name, edge->software_version));
  const Sight sight{.shard = shard_,
                    .tunnels = tunnels_,
                    .view = view(context),
                    .names_followers = names_followers};
  co_return rewrite_of(context.api_key)(sight, context, std::move(original));
}

rt::Task<Answer> Router::serve_parts(Request request, Routing routing) {
  const RequestContext& context = request.context;
  const ImagePtr image = shard_->image();
  const base::BrokerId self = shard_->node_id();
  const Cutting cutting{
      .shard = shard_,
      .request = &request,
      .places = {*image, self},
      .intended = intended_,
      .adds_up_sizes = adds_up_sizes(context.client_id) && !view(context).is_single()};
  Split split = splitter_of(context.api_key, routing)(cutting);
  if (split.refusal) co_return std::move(*split.refusal);
  std::vector<std::optional<Targets::Sent>> sent(split.parts.size());
  for (std::size_t i = 0; i < split.parts.size(); ++i) {
    const Part& part = split.parts[i];
    if (!part.frame) co_return give_up(context, part.node, kPartUnwritable);
    if (part.node == self || part.node == kVirtualNode) continue;
    sent[i].emplace(targets_.send(part.node, context, *part.frame));
  }
  std::vector<PartResponse> responses;
  for (std::size_t i = 0; i < split.parts.size(); ++i) {
    const base::BrokerId node = split.parts[i].node;
    Answer served =
        co_await finish_part(&request, std::move(split.parts[i]), std::move(sent[i]), routing);
    given_up_ = given_up_ || served.close;
    if (routing == Routing::kTransaction && i == 0) moved_topics_.look_at(request);
    if (split.merge == nullptr || !served.frame) co_return served;
    responses.push_back({.node = node, .frame = served.frame->flatten()});
  }
  std::optional<Answer> merged = split.merge(cutting, responses);
  co_return merged ? std::move(*merged) : give_up(context, self, kPartUnreadable);
}

rt::Task<Answer> Router::finish_part(const Request* request, Part part,
                                     std::optional<Targets::Sent> sent, Routing routing) {
  const RequestContext& context = request->context;
  if (sent) {
    Reply reply = co_await targets_.receive(std::move(*sent), impatience_of(context.api_key),
                                            context.peer_gone);
    if (reply.outcome == Reply::Outcome::kServed) {
      co_return Answer{.frame = base::ByteChain(std::move(reply.frame))};
    }
    // The entry stands in for a leader or coordinator that it cannot reach: it is neither, so its
    // handler responds with the error that makes the client look again. Nobody stands in for a
    // node.
    const bool of_node = routing == Routing::kNamedNode || routing == Routing::kAllNodes;
    if (reply.outcome == Reply::Outcome::kUnknown || of_node ||
        context.peer_gone.stop_requested()) {
      co_return give_up(context, part.node, targets_.failure());
    }
  }
  co_return co_await shard_->serve_request(
      request_of(*request, part.frame.value_or(base::ByteChain())));
}

}  // namespace moldau::broker::gateway

namespace moldau::broker {

bool can_route(wire::ApiKey key, Routing routing) {
  if (routing == Routing::kUndecided) return false;
  if (key == wire::ApiKey::kProduce || key == wire::ApiKey::kFetch ||
      key == wire::ApiKey::kShareFetch || key == wire::ApiKey::kShareAcknowledge) {
    return routing == Routing::kLeader;
  }
  if (gateway::rewrite_of(key) != nullptr) return routing == Routing::kView;
  return routing == Routing::kEntry || routing == Routing::kController ||
         routing == Routing::kRefused || gateway::splitter_of(key, routing) != nullptr;
}

}  // namespace moldau::broker
