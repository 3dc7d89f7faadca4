// Dials and keeps the tunnels of one loop.
#include "tunnel/tunnels.h"

#include <utility>

#include "base/trace.h"
#include "rt/sleep.h"
#include "tunnel/dial.h"

namespace moldau::tunnel {
namespace {

constexpr std::string_view kNodeStops = "this node stops";
constexpr std::string_view kRunsKafka =
    "it runs Apache Kafka, which routed listeners and edges cannot reach";

}  // namespace

Tunnels::Tunnels(rt::Loop& loop, broker::BrokerChannels& brokers)
    : loop_(&loop), brokers_(&brokers), scope_(loop) {
  brokers.on_brokers_changed([this] { brokers_changed(); });
}

// Made late, because the node learns its cluster and credentials while it starts.
broker::PeerDialer& Tunnels::dialer() {
  if (dialer_ == nullptr) {
    dialer_ = std::make_unique<broker::PeerDialer>(
        *loop_, broker::PeerOptions{broker::PeerPurpose::kRelay, brokers_->settings()});
  }
  return *dialer_;
}

Tunnel& Tunnels::tunnel_to(base::BrokerId broker) {
  Peer& peer = peers_[broker];
  if (peer.tunnel != nullptr &&
      (!peer.tunnel->ended() || loop_->now() < peer.dialled + kRedialPause)) {
    return *peer.tunnel;
  }
  peer.dialled = loop_->now();
  Hello hello{
      .role = Role::kNode, .cluster_id = dialer().options().settings.cluster_id, .node = broker};
  peer.tunnel = std::make_shared<Tunnel>(*loop_, hello, stats_);
  if (prepare_ != nullptr) prepare_(*peer.tunnel);
  peer.versions.reset();
  peer.target = brokers_->locate(broker);
  peer.dialling = std::make_shared<rt::StopSource>();
  if (scope_.stop_requested()) {
    peer.tunnel->end(kNodeStops);
  } else if (!peer.target) {
    peer.tunnel->end(broker::kBrokerNotLocated);
  } else if (peer.target->kafka) {
    peer.tunnel->end(kRunsKafka);
    tell_failure(broker, *peer.tunnel);
  } else {
    scope_.spawn(&Tunnels::keep, this, peer.tunnel, std::move(hello), *peer.target, peer.dialling);
  }
  return *peer.tunnel;
}

StreamPtr Tunnels::open(base::BrokerId to, const Opening& opening) {
  Opening own = opening;
  own.entry = dialer().options().settings.self;
  return tunnel_to(to).open(own);
}

void Tunnels::warm(base::BrokerId to) { tunnel_to(to); }

const wire::ApiVersionsResponse* Tunnels::versions_of(base::BrokerId broker) const {
  const auto found = peers_.find(broker);
  if (found == peers_.end() || found->second.tunnel->ended()) return nullptr;
  const std::optional<wire::ApiVersionsResponse>& versions = found->second.versions;
  return versions ? &*versions : nullptr;
}

rt::Task<> Tunnels::keep(std::shared_ptr<Tunnel> tunnel, Hello hello, broker::Peer target,
                         std::shared_ptr<rt::StopSource> dialling) {
  const base::BrokerId broker = hello.node;
  Peer& peer = peers_[broker];
  auto dialled =
      co_await dial(&dialer(), std::move(target), std::move(hello), rt::StopToken(*dialling));
  if (dialling->stop_requested()) co_return;
  if (dialled) {
    peer.versions = std::move(dialled->versions);
    peer.told.clear();
    co_await tunnel->run(dialled->connection.get());
  } else {
    tunnel->end(dialled.error());
  }
  if (!scope_.stop_requested()) tell_failure(broker, *tunnel);
}

void Tunnels::tell_failure(base::BrokerId broker, const Tunnel& tunnel) {
  Peer& peer = peers_[broker];
  if (peer.told == tunnel.failure()) return;
  peer.told = tunnel.failure();
  LOG_WARN(loop_->log(), "relay", "no link to broker {broker}: {why}", broker.value(), peer.told);
}

void Tunnels::end_tunnel(const Peer& peer, std::string_view why) {
  peer.tunnel->end(why);
  peer.dialling->request_stop();
}

void Tunnels::brokers_changed() {
  for (const auto& [id, peer] : peers_) {
    if (peer.tunnel->ended() || brokers_->locate(id) == peer.target) continue;
    scope_.spawn(&Tunnels::end_if_outdated, this, id, peer.tunnel);
  }
}

rt::Task<> Tunnels::end_if_outdated(base::BrokerId broker, std::shared_ptr<Tunnel> tunnel) {
  co_await rt::sleep_for(*loop_, kFencedTunnelTime, scope_.token());
  const Peer& peer = peers_.at(broker);
  if (peer.tunnel != tunnel || brokers_->locate(broker) == peer.target) co_return;
  end_tunnel(peer, broker::kBrokerChanged);
}

rt::Task<> Tunnels::stop() {
  scope_.stop();
  for (const auto& [broker, peer] : peers_) end_tunnel(peer, kNodeStops);
  co_await scope_.join();
}

}  // namespace moldau::tunnel
