// Opens connections to other nodes.
#include "peers/peer_dialer.h"

#include <utility>

#include "base/trace.h"
#include "config/broker_config.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kPeerLogInterval = std::chrono::seconds(30);

}  // namespace

PeerSettings peer_settings(const config::BrokerConfig& config, std::string cluster_id,
                           client::ChannelSecurity security) {
  return {.self = config.node_id,
          .cluster_id = std::move(cluster_id),
          .security = std::move(security),
          .limits = peer_limits(config)};
}

PeerDialer::PeerDialer(rt::Loop& loop, PeerOptions options)
    : loop_(&loop), options_(std::move(options)) {}

PeerTimeouts PeerDialer::timeouts() const {
  return peer_timeouts(options_.purpose, options_.settings.limits);
}

// Quotas and dashboards may name these.
std::string PeerDialer::client_id() const {
  const std::string self = std::to_string(options_.settings.self.value());
  switch (options_.purpose) {
    case PeerPurpose::kFetch:
      return "broker-" + self + "-fetcher-" + std::to_string(loop_->index());
    case PeerPurpose::kTransaction:
      return "broker-" + self + "-transactions";
    case PeerPurpose::kRelay:
      return options_.settings.self == base::kNoBroker ? "moldau-edge" : "broker-" + self + "-link";
    case PeerPurpose::kMetrics:
      return "moldau-metrics";
    case PeerPurpose::kAudit:
      return "__moldau_audit";
    default:
      return "moldau-" + self;
  }
}

rt::Task<client::Channel::Connected> PeerDialer::connect(Peer peer, rt::StopToken token) {
  const PeerTimeouts table = timeouts();
  const base::Instant began = loop_->now();
  const base::Duration timeout = connect_timeout_.at(began, table.connect);
  client::ChannelOptions options{
      .client_id = client_id(),
      .connect_timeout = timeout,
      .request_timeout = connect_timeout_.at(began, {table.connect.first, table.silence.max}),
      .security = options_.settings.security,
      .strict_deadlines = true};
  if (options_.purpose == PeerPurpose::kFetch) {
    options.receive_buffer_bytes = options_.settings.limits.replica_receive_buffer_bytes;
  }
  if (peer.id.value() >= 0) {
    options.target = {.cluster_id = options_.settings.cluster_id, .node = peer.id};
  }
  auto channel =
      co_await client::Channel::connect(*loop_, peer.endpoint, std::move(options), token);
  if (channel) {
    connect_timeout_.succeeded(began, loop_->now(), table.connect);
  } else if (channel.error().code == wire::ErrorCode::kRebootstrapRequired) {
    loop_->mark("reached another node than the one meant");
    if (may_log(mismatch_logged_, peer.id)) {
      LOG_WARN(loop_->log(), "peers",
               "{address} leads to the wrong node: {error}; trying again. If this lasts, check the "
               "name's DNS record and the nodes' advertised.listeners",
               peer.endpoint.to_string(), channel.error().message);
    }
  } else if (loop_->now() - began >= timeout) {
    connect_timeout_.expired(began, loop_->now());
  }
  co_return channel;
}

void PeerDialer::drop_denied(const Peer& peer, client::Channel& channel) {
  channel.close_because("the node does not have the role that the request needs");
  if (peer.id.value() < 0 || !may_log(denial_logged_, peer.id)) return;
  LOG_INFO(loop_->log(), "peers",
           "{reached} keeps rejecting requests for node {node_id}; connecting anew, in case "
           "{address} led to another node",
           channel.peer().to_string(), peer.id, peer.endpoint.to_string());
}

bool PeerDialer::may_log(LogTimes& times, base::BrokerId peer) {
  const base::Instant now = loop_->now();
  std::erase_if(times, [now](const auto& entry) { return now - entry.second >= kPeerLogInterval; });
  return times.emplace(peer, now).second;
}

}  // namespace moldau::broker
