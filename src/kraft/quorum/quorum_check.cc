#include "quorum/quorum_check.h"

#include <algorithm>
#include <utility>

#include "peers/peer_dialer.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kLeaderLook = std::chrono::seconds(1);
constexpr base::Duration kWaitingRepeated = std::chrono::seconds(30);
constexpr std::int8_t kOfControllers = 2;
constexpr std::int8_t kNodeResource = 4;
constexpr std::string_view kVotersKey = "controller.quorum.voters";

// Nothing when another node than `id` listens there: a node describes only itself.
rt::Task<std::optional<NodeIds>> configured_voters(client::Channel* channel, base::BrokerId id) {
  wire::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kNodeResource;
  resource.resource_name = std::to_string(id.value());
  resource.configuration_keys.emplace().emplace_back(kVotersKey);
  const auto response = co_await channel->call<wire::DescribeConfigsResponse>(std::move(request));
  if (!response || response->results.size() != 1) co_return std::nullopt;
  const auto& result = response->results.front();
  if (result.error_code != wire::ErrorCode::kNone || result.configs.size() != 1) {
    co_return std::nullopt;
  }
  raft::VoterSet voters;
  if (raft::parse_static_voters(result.configs.front().value.value_or(""), "", voters)) {
    co_return std::nullopt;
  }
  NodeIds ids;
  for (const auto& [voter, node] : voters.by_id()) ids.insert(voter);
  co_return ids;
}

}  // namespace

QuorumCheck::QuorumCheck(rt::Loop& loop, const config::BrokerConfig& config, const RaftDriver& raft,
                         std::string cluster_id, base::DirectoryId directory,
                         client::ChannelSecurity security)
    : loop_(&loop),
      config_(&config),
      raft_(&raft),
      cluster_id_(std::move(cluster_id)),
      directory_(directory),
      security_(std::move(security)) {}

LocalQuorumState QuorumCheck::standing() const {
  LocalQuorumState own{.self = {.id = config_->node_id, .directory = directory_},
                       .is_controller = config_->is_controller,
                       .cluster_id = cluster_id_,
                       .directory = config_->metadata_log.dir,
                       .has_records = raft_->next_offset() > base::Offset(0),
                       .voters_in_log = raft_->kraft_version() >= raft::kKRaftVersion1,
                       .voters = raft_->voters(),
                       .names_others = !named_.empty()};
  for (const config::Voter& voter : config_->quorum.voters) own.configured.insert(voter.id);
  for (const base::BrokerId id : raft_->earlier_voters()) own.earlier.insert(id);
  return own;
}

std::vector<PeerReport> QuorumCheck::whom_to_ask() const {
  std::vector<PeerReport> peers;
  const auto add = [&peers](const NamedNode& node) {
    const bool known = std::ranges::any_of(peers, [&node](const PeerReport& peer) {
      return peer.node.address == node.address || (node.id && peer.node.id == node.id);
    });
    if (!known) peers.push_back({.node = node});
  };
  for (const auto& [id, voter] : raft_->voters().by_id()) {
    const auto address =
        raft::address_of(voter.endpoints, config_->network.controller_listener_names.front());
    if (id == config_->node_id || !address) continue;
    add({.id = id, .address = {.host = address->host, .port = address->port}});
  }
  for (const NamedNode& node : named_) add(node);
  return peers;
}

rt::Task<> QuorumCheck::ask(PeerReport* report, rt::StopToken token) {
  PeerDialer dialer(*loop_,
                    {PeerPurpose::kQuorumCheck, peer_settings(*config_, cluster_id_, security_)});
  // Without an id: the report shall say who listens there.
  auto channel = co_await dialer.connect({.endpoint = report->node.address}, token);
  if (!channel) {
    report->silence = channel.error().refused ? "nothing listens there" : channel.error().message;
    co_return;
  }
  wire::DescribeClusterRequest request;
  request.endpoint_type = kOfControllers;
  const auto cluster = co_await (*channel)->call<wire::DescribeClusterResponse>(request);
  if (!cluster) {
    report->silence = cluster.error().message;
  } else if (cluster->error_code == wire::ErrorCode::kMismatchedEndpointType) {
    report->silence = "that is a listener for clients, not a controller listener";
  } else if (cluster->error_code != wire::ErrorCode::kNone) {
    report->silence = "it responds with " + wire::to_string(cluster->error_code);
    report->runs_old_release = is_of_old_release((*channel)->api_versions());
  } else {
    report->cluster_id = cluster->cluster_id;
    report->knows_leader = cluster->controller_id != base::kNoBroker;
    const wire::ApiVersionsResponse& versions = (*channel)->api_versions();
    report->runs_old_release = is_of_old_release(versions);
    report->levels_offset = base::Offset(versions.finalized_features_epoch);
    for (const auto& feature : versions.finalized_features) {
      if (feature.max_version_level > 0) report->levels[feature.name] = feature.max_version_level;
    }
    for (const auto& node : cluster->brokers) {
      if (node.broker_id != config_->node_id) continue;
      report->own_id_listed = {.host = node.host, .port = static_cast<std::uint16_t>(node.port)};
    }
    if (const auto id = report->node.id) {
      report->configured = co_await configured_voters(channel->get(), *id);
    }
  }
  co_await (*channel)->close_and_join();
}

rt::Task<std::vector<PeerReport>> QuorumCheck::ask_all(rt::StopToken token) {
  std::vector<PeerReport> peers = whom_to_ask();
  rt::Scope asking(*loop_);
  for (PeerReport& peer : peers) asking.spawn(ask(&peer, token));
  co_await asking.join();
  co_return peers;
}

// This node does not serve yet, so whoever responds to its id is another process.
rt::Task<std::optional<std::string>> QuorumCheck::duplicate_id(std::vector<PeerReport> peers,
                                                               rt::StopToken token) {
  std::vector<rt::Endpoint> suspects;
  if (const auto voter = raft::address_of(raft_->voters().endpoints_of(config_->node_id),
                                          config_->network.controller_listener_names.front())) {
    suspects.push_back({.host = voter->host, .port = voter->port});
  }
  for (const PeerReport& peer : peers) {
    const auto& listed = peer.own_id_listed;
    if (listed && std::ranges::count(suspects, *listed) == 0) suspects.push_back(*listed);
  }
  for (const rt::Endpoint& address : suspects) {
    if (co_await is_own_address(loop_, config_, address)) continue;
    PeerReport twin{.node = {.id = config_->node_id, .address = address}};
    co_await ask(&twin, token);
    if (twin.cluster_id != cluster_id_ || !twin.configured) continue;
    failed_permanently_ = true;
    co_return "node.id " + std::to_string(config_->node_id.value()) +
        " is taken: a controller with that id runs at " + address.to_string() +
        "; stop that one, or give this node an id of its own and format it anew";
  }
  co_return std::nullopt;
}

rt::Task<std::expected<void, std::string>> QuorumCheck::before_start(rt::StopToken token) {
  named_ = co_await other_named_nodes(loop_, config_);
  const LocalQuorumState own = standing();
  if (auto problem = own_quorum_problem(own)) {
    failed_permanently_ = true;
    co_return std::unexpected(std::move(*problem));
  }
  if (own.voters.is_only_voter(own.self) && (own.has_records || named_.empty())) co_return {};
  std::vector<PeerReport> peers = co_await ask_all(token);
  auto problem = peers_problem(own, peers);
  if (!problem) problem = co_await duplicate_id(std::move(peers), token);
  if (problem) co_return std::unexpected(std::move(*problem));
  co_return {};
}

rt::Task<> QuorumCheck::watch(rt::StopToken token) {
  bool met_leader = false;
  int looks_without = 0;
  base::Instant repeat_at{};
  while (!failed_ && co_await rt::sleep_for(*loop_, kLeaderLook, token)) {
    if (raft_->in_touch()) {
      if (!waiting_.empty()) LOG_INFO(loop_->log(), "raft", "the metadata quorum has a leader");
      waiting_.clear();
      met_leader = true;
      looks_without = 0;
      continue;
    }
    // An election that takes its course is no news.
    looks_without = std::min(looks_without + 1, 2);
    if (looks_without < 2) continue;
    const std::vector<PeerReport> peers = co_await ask_all(token);
    if (token.stop_requested() || raft_->in_touch()) continue;
    const LocalQuorumState own = standing();
    if (!met_leader) failed_ = peers_problem(own, peers);
    std::string text = waiting_text(own, peers);
    if (failed_ || (text == waiting_ && loop_->now() < repeat_at)) continue;
    LOG_WARN(loop_->log(), "raft", "{}", text);
    waiting_ = std::move(text);
    repeat_at = loop_->now() + kWaitingRepeated;
  }
}

}  // namespace moldau::broker
