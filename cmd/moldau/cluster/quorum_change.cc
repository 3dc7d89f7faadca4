#include "cmd/moldau/cluster/quorum_change.h"

#include <algorithm>
#include <iostream>
#include <memory>

#include "client/admin.h"
#include "cmd/moldau/common/output.h"
#include "raft/wire_voters.h"
#include "wire/describe_cluster_request.h"
#include "wire/unregister_controller_request.h"
#include "wire/unregister_controller_response.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"

namespace moldau::cmd {
namespace {

struct VoterOptions {
  ClientOptions client;
  std::int32_t node = -1;
  std::string address;
};

using QuorumReplica = wire::DescribeQuorumResponseReplicaState;

// Of several with one id, a node and the disk it had before, the one that fetched last.
const QuorumReplica* latest_with_id(const std::vector<QuorumReplica>& replicas, std::int32_t id) {
  const QuorumReplica* found = nullptr;
  for (const QuorumReplica& replica : replicas) {
    if (replica.replica_id.value() != id) continue;
    if (found == nullptr || replica.last_fetch_timestamp > found->last_fetch_timestamp) {
      found = &replica;
    }
  }
  return found;
}

template <class Response>
int tell_quorum_change(const client::ClientResult<Response>& response, const VoterOptions& options,
                       const std::string& done, const boost::json::object& document) {
  if (!response) return failed(response.error());
  if (response->error_code != wire::ErrorCode::kNone) {
    print_error("the quorum was not changed: " + response->error_message.value_or("") + " (" +
                wire::to_string(response->error_code) + ")");
    return kExitFailed;
  }
  if (options.client.json) {
    print_json(document);
  } else {
    std::cout << done << "\n";
  }
  return kExitDone;
}

std::string voters_now(std::size_t voters) {
  return std::to_string(voters) + (voters == 1 ? " voter: " : " voters: ") +
         std::to_string((voters - 1) / 2) + " may fail.";
}

// Only a controller listener names the registered controllers. Empty when the leader's cannot be
// asked with the client's settings.
rt::Task<std::string> registered_address(client::Cluster* cluster,
                                         wire::DescribeQuorumResponse described,
                                         base::BrokerId id) {
  constexpr std::int8_t kControllers = 2;
  const base::BrokerId leader = described.topics[0].partitions[0].leader_id;
  for (const auto& node : described.nodes) {
    if (node.node_id != leader || node.listeners.empty()) continue;
    const rt::Endpoint at{.host = node.listeners[0].host, .port = node.listeners[0].port};
    const auto channel = co_await client::Channel::connect(
        cluster->loop(), at, cluster->options().channel, cluster->token());
    if (!channel) break;
    wire::DescribeClusterRequest request;
    request.endpoint_type = kControllers;
    const auto response = co_await (*channel)->call<wire::DescribeClusterResponse>(request);
    co_await (*channel)->close_and_join();
    if (!response) break;
    for (const auto& controller : response->brokers) {
      if (controller.broker_id != id) continue;
      co_return rt::Endpoint{.host = controller.host,
                             .port = static_cast<std::uint16_t>(controller.port)}
          .to_string();
    }
  }
  co_return "";
}

// Without an address a leader of Moldau takes the registered one. Nothing for a malformed address.
std::optional<wire::AddRaftVoterRequest> request_to_add(
    const wire::DescribeQuorumResponse& described, const QuorumReplica& replica,
    const std::string& address) {
  raft::VoterChangeRequest change{.kind = raft::VoterChangeRequest::Kind::kAdd};
  if (!address.empty()) {
    const bool named = !described.nodes.empty() && !described.nodes[0].listeners.empty();
    const std::string voter = std::to_string(replica.replica_id.value()) + "@" + address;
    raft::VoterSet parsed;
    if (!named || raft::parse_static_voters(voter, described.nodes[0].listeners[0].name, parsed)) {
      return std::nullopt;
    }
    change.voter.endpoints = parsed.endpoints_of(replica.replica_id);
  }
  change.voter.key = {.id = replica.replica_id, .directory = replica.replica_directory_id};
  auto request = raft::add_request(change, "");
  request.cluster_id = std::nullopt;
  return request;
}

rt::Task<int> add_voter(client::Cluster* cluster, const VoterOptions* options) {
  const auto described = co_await client::Admin(*cluster).quorum();
  if (!described) co_return failed(described.error());
  const auto& quorum = described->topics[0].partitions[0];
  const std::string node = std::to_string(options->node);
  const QuorumReplica* replica = latest_with_id(quorum.observers, options->node);
  if (replica == nullptr) replica = latest_with_id(quorum.current_voters, options->node);
  if (replica == nullptr) {
    print_error("node " + node +
                " does not fetch from the quorum's leader: format it with "
                "--no-initial-controllers, name the quorum in its "
                "controller.quorum.bootstrap.servers, and start it");
    co_return kExitFailed;
  }
  auto request = request_to_add(*described, *replica, options->address);
  if (!request) {
    print_error("--address " + options->address + ": write it as host:port");
    co_return kExitUsage;
  }
  auto response =
      co_await cluster->call_any<wire::AddRaftVoterResponse>(*request, cluster->default_deadline());
  // A leader of Apache Kafka must be told the address.
  if (response && response->error_code == wire::ErrorCode::kInvalidRequest &&
      options->address.empty()) {
    const std::string address =
        co_await registered_address(cluster, *described, replica->replica_id);
    request = request_to_add(*described, *replica, address);
    if (request && !address.empty()) {
      response = co_await cluster->call_any<wire::AddRaftVoterResponse>(
          *request, cluster->default_deadline());
    } else {
      response->error_message = response->error_message.value_or("") +
                                " Name the node's controller listener with --address HOST:PORT.";
    }
  }
  const std::size_t voters = quorum.current_voters.size() + 1;
  co_return tell_quorum_change(response, *options,
                               "Node " + node + " is a voter. " + voters_now(voters),
                               {{"added", options->node}, {"voters", voters}});
}

rt::Task<int> remove_voter(client::Cluster* cluster, const VoterOptions* options) {
  const auto described = co_await client::Admin(*cluster).quorum();
  if (!described) co_return failed(described.error());
  const auto& quorum = described->topics[0].partitions[0];
  const std::string node = std::to_string(options->node);
  const QuorumReplica* replica = latest_with_id(quorum.current_voters, options->node);
  if (replica == nullptr) {
    print_error("node " + node + " is not a voter: moldau quorum lists them");
    co_return kExitFailed;
  }
  wire::RemoveRaftVoterRequest request;
  request.cluster_id = std::nullopt;
  request.voter_id = replica->replica_id;
  request.voter_directory_id = replica->replica_directory_id;
  const auto response = co_await cluster->call_any<wire::RemoveRaftVoterResponse>(
      std::move(request), cluster->default_deadline());
  const std::size_t voters = quorum.current_voters.size() - 1;
  co_return tell_quorum_change(response, *options,
                               "Node " + node + " is no longer a voter. " + voters_now(voters),
                               {{"removed", options->node}, {"voters", voters}});
}

rt::Task<int> unregister_controller(client::Cluster* cluster, const VoterOptions* options) {
  const auto described = co_await client::Admin(*cluster).quorum();
  if (!described) co_return failed(described.error());
  const std::string node = std::to_string(options->node);
  if (latest_with_id(described->topics[0].partitions[0].current_voters, options->node) != nullptr) {
    print_error("node " + node + " is a voter: first run moldau quorum remove " + node +
                ", and stop it");
    co_return kExitFailed;
  }
  wire::UnregisterControllerRequest request;
  request.controller_id = base::BrokerId(options->node);
  auto response = co_await cluster->call_any<wire::UnregisterControllerResponse>(
      std::move(request), cluster->default_deadline());
  if (response && response->error_code == wire::ErrorCode::kUnsupportedVersion) {
    response->error_message =
        "it needs metadata.version 4.4-IV2: moldau cluster features upgrade --release-version 4.4";
  }
  co_return tell_quorum_change(response, *options, "Controller " + node + " is unregistered.",
                               {{"unregistered", options->node}});
}

rt::Task<int> upgrade_quorum(client::Cluster* cluster, const VoterOptions* options) {
  wire::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = "kraft.version";
  update.max_version_level = raft::kKRaftVersion1.value();
  const auto response = co_await cluster->call_any<wire::UpdateFeaturesResponse>(
      std::move(request), cluster->default_deadline());
  co_return tell_quorum_change(
      response, *options,
      "kraft.version is 1: voters can be added and removed. Replace controller.quorum.voters by "
      "controller.quorum.bootstrap.servers in the settings of every node.",
      {{"kraft_version", 1}});
}

}  // namespace

void add_quorum_changes(CLI::App& quorum, Action& action) {
  const auto options = std::make_shared<VoterOptions>();
  CLI::App* add = add_client_command(quorum, "add", "Add a running controller to the voters",
                                     options, &add_voter, action);
  add->add_option("node", options->node, "Its node id")->required();
  add->add_option("--address", options->address,
                  "host:port of its controller listener (default: what it has registered)");
  add->footer("Example:\n  moldau quorum add 2");

  CLI::App* remove = add_client_command(quorum, "remove", "Take a node out of the voters", options,
                                        &remove_voter, action);
  remove->add_option("node", options->node, "Its node id")->required();
  remove->footer("Example:\n  moldau quorum remove 3");

  CLI::App* unregister = add_client_command(
      quorum, "unregister", "Forget a controller that has left the voters and is stopped", options,
      &unregister_controller, action);
  unregister->add_option("node", options->node, "Its node id")->required();
  unregister->footer("Example:\n  moldau quorum unregister 3");

  add_client_command(quorum, "upgrade", "Raise kraft.version to 1, so that the voters can change",
                     options, &upgrade_quorum, action)
      ->footer("Example:\n  moldau quorum upgrade");
}

}  // namespace moldau::cmd
