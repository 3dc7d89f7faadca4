// Finds the broker that a local client dials, and serves the connections to this one.
#include "gateway/local_clients.h"

#include <algorithm>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "gateway/internal/local_connections.h"

namespace moldau::broker {
namespace {

// No listener has the port 0.
const rt::Endpoint& this_node_address() {
  static const rt::Endpoint address{.host = "this-node", .port = 0};
  return address;
}

std::optional<base::BrokerId> broker_at(const metadata::Image& image, std::string_view listener,
                                        const rt::Endpoint& address) {
  for (const auto& [id, broker] : image.brokers()) {
    const metadata::Endpoint* endpoint = broker.fenced ? nullptr : broker.endpoint(listener);
    if (endpoint != nullptr && endpoint->host == address.host && endpoint->port == address.port) {
      return id;
    }
  }
  return std::nullopt;
}

}  // namespace

LocalClients::LocalClients(ApiContext& shard, tunnel::Tunnels& tunnels, BrokerChannels& brokers)
    : shard_(&shard),
      tunnels_(&tunnels),
      brokers_(&brokers),
      authorizers_(shard.loop(), brokers),
      scope_(shard.loop()) {
  listener_.name = shard.broker().config().network.inter_broker_listener;
  brokers.on_brokers_changed([this] { ask_brokers_of_kafka(); });
}

client::ClusterOptions LocalClients::options(const LocalClient& who) {
  client::ClusterOptions options;
  options.bootstrap = {this_node_address()};
  options.channel.client_id = who.client_id;
  options.channel.dial = [this, who](const rt::Endpoint& to) { return dial(who, to); };
  options.channel.bypass = [this, principal = who.principal](const rt::Endpoint& to) {
    return login_at_kafka(principal, to);
  };
  // Asking is cheap, and a topic that is gone should not be waited for.
  options.metadata_max_age = std::chrono::seconds(1);
  options.patience = std::chrono::seconds(2);
  options.call_timeout = std::chrono::seconds(30);
  return options;
}

rt::IoResult<rt::ConnectionPtr> LocalClients::dial(const LocalClient& who, const rt::Endpoint& to) {
  const BrokerServices& broker = shard_->broker();
  if (scope_.stop_requested() || !broker.serving() || !broker.config().is_broker) {
    return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kRefused});
  }
  const std::optional<base::BrokerId> node = to == this_node_address()
                                                 ? shard_->node_id()
                                                 : broker_at(*shard_->image(), listener_.name, to);
  if (!node) return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kUnreachable});
  if (*node == shard_->node_id()) {
    gateway::PipeEnds ends = gateway::open_pipe(scope_, who.peer, to);
    scope_.spawn(serve(std::move(ends.server), who.principal));
    return std::move(ends.client);
  }
  tunnel::Opening opening;
  opening.principal_type = who.principal.type;
  opening.principal_name = who.principal.name;
  opening.by_token = who.principal.by_token;
  if (const auto& account = who.principal.account) {
    opening.account_kind = std::to_underlying(account->kind);
    opening.account_name = account->name;
  }
  opening.peer = who.peer;
  opening.listener = listener_.name;
  opening.advertised = to;
  opening.hops = 1;
  return gateway::connection_over(tunnels_->open(*node, opening));
}

client::ClientResult<std::optional<client::ChannelSecurity>> LocalClients::login_at_kafka(
    const Principal& principal, const rt::Endpoint& to) {
  const std::optional<base::BrokerId> node = broker_at(*shard_->image(), listener_.name, to);
  const std::optional<Peer> peer = node ? brokers_->locate(*node) : std::nullopt;
  if (!peer || !peer->kafka || peer->id == shard_->node_id() || scope_.stop_requested()) {
    return std::nullopt;
  }
  const config::AccessSettings& access = shard_->broker().config().access;
  const std::string name = principal.to_string();
  if (std::ranges::count(access.super_users, name) > 0) return brokers_->settings().security;
  const std::string_view cause = why_no_login_at(*peer);
  if (cause.empty()) return brokers_->settings().security;
  const std::string why = "broker " + std::to_string(peer->id.value()) +
                          " runs Apache Kafka, which this node asks only for super users, and " +
                          name + " is none: " + std::string(cause);
  // A producer reports only its timeout.
  shard_->peer_log().write(base::LogLevel::kWarn, "not serving a request of HTTP or syslog: {}",
                           {why});
  // Retriable, so that a sender keeps its records until the partition has another leader.
  return client::fail(wire::ErrorCode::kReplicaNotAvailable, why);
}

bool LocalClients::knows_of_rules() const {
  const config::AccessSettings& access = shard_->broker().config().access;
  return access.acls || !access.super_users.empty() || !shard_->image()->acls().empty();
}

std::string_view LocalClients::why_no_login_at(const Peer& broker) {
  if (knows_of_rules()) return "that broker would apply the ACLs of this node's login";
  switch (authorizers_.look_up(broker)) {
    case KafkaAuthorizers::Verdict::kNone:
      return {};
    case KafkaAuthorizers::Verdict::kPresent:
      return "that broker has an authorizer, which would see this node's login";
    case KafkaAuthorizers::Verdict::kUnknown:
      return "that broker has not said yet whether it has an authorizer";
  }
  std::unreachable();
}

// Ahead of the first client, which cannot wait for the response.
void LocalClients::ask_brokers_of_kafka() {
  if (knows_of_rules()) return;
  const ImagePtr image = shard_->image();
  for (const auto& [id, broker] : image->brokers()) {
    const std::optional<Peer> peer = brokers_->locate(id);
    if (peer && peer->kafka && id != shard_->node_id()) authorizers_.look_up(*peer);
  }
}

rt::Task<> LocalClients::serve(rt::ConnectionPtr connection, Principal principal) {
  const auto here =
      connections_.emplace(connections_.end(), *shard_, listener_, std::move(connection));
  here->vouch_for(std::move(principal));
  if (scope_.stop_requested()) here->close();
  co_await here->run();
  connections_.erase(here);
}

rt::Task<> LocalClients::stop() {
  scope_.stop();
  for (ClientConnection& connection : connections_) connection.close();
  co_await scope_.join();
  co_await authorizers_.stop();
}

}  // namespace moldau::broker
