#include "cmd/moldau/cluster/quorum_change.h"

#include <algorithm>
#include <iostream>
#include <memory>

#include "client/admin.h"
#include "cmd/moldau/common/output.h"
#include "raft/wire_voters.h"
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
  raft::VoterChangeRequest change{.kind = raft::VoterChangeRequest::Kind::kAdd};
  if (!options->address.empty()) {
    const bool named = !described->nodes.empty() && !described->nodes[0].listeners.empty();
    raft::VoterSet parsed;
    if (!named || raft::parse_static_voters(node + "@" + options->address,
                                            described->nodes[0].listeners[0].name, parsed)) {
      print_error("--address " + options->address + ": write it as host:port");
      co_return kExitUsage;
    }
    change.voter.endpoints = parsed.endpoints_of(replica->replica_id);
  }
  change.voter.key = {.id = replica->replica_id, .directory = replica->replica_directory_id};
  auto request = raft::add_request(change, "");
  request.cluster_id = std::nullopt;
  const auto response = co_await cluster->call_any<wire::AddRaftVoterResponse>(
      std::move(request), cluster->default_deadline());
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

template <rt::Task<int> (*kTask)(client::Cluster*, const VoterOptions*)>
[[clang::coro_wrapper]] rt::Task<int> voter_task(client::Cluster& cluster,
                                                 const VoterOptions& options) {
  return kTask(&cluster, &options);
}

}  // namespace

void add_quorum_changes(CLI::App& quorum, Action& action) {
  const auto options = std::make_shared<VoterOptions>();
  CLI::App* add = add_client_command(quorum, "add", "Add a running controller to the voters",
                                     options, &voter_task<&add_voter>, action);
  add->add_option("node", options->node, "Its node id")->required();
  add->add_option("--address", options->address,
                  "host:port of its controller listener (default: what it has registered)");
  add->footer("Example:\n  moldau quorum add 2");

  CLI::App* remove = add_client_command(quorum, "remove", "Take a node out of the voters", options,
                                        &voter_task<&remove_voter>, action);
  remove->add_option("node", options->node, "Its node id")->required();
  remove->footer("Example:\n  moldau quorum remove 3");

  add_client_command(quorum, "upgrade", "Raise kraft.version to 1, so that the voters can change",
                     options, &voter_task<&upgrade_quorum>, action)
      ->footer("Example:\n  moldau quorum upgrade");
}

}  // namespace moldau::cmd
