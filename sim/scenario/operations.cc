#include "sim/scenario/operations.h"

#include <string>
#include <utility>

#include "client/cluster.h"
#include "metadata/reserved_topics.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/patient_client.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/remove_raft_voter_request.h"
#include "wire/remove_raft_voter_response.h"

namespace moldau::sim {
namespace {

constexpr std::int8_t kDeleteConfig = 1;
constexpr std::int8_t kPreferredElection = 0;
constexpr std::int8_t kUncleanElection = 1;

wire::ErrorCode outcome_of(const wire::AlterPartitionReassignmentsResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return response.error_code;
  if (response.responses.empty() || response.responses.front().partitions.empty()) {
    return wire::ErrorCode::kUnknownServerError;
  }
  return response.responses.front().partitions.front().error_code;
}

wire::ErrorCode outcome_of(const wire::ElectLeadersResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return response.error_code;
  const wire::ErrorCode code =
      response.replica_election_results.at(0).partition_result.at(0).error_code;
  return code == wire::ErrorCode::kElectionNotNeeded ? wire::ErrorCode::kNone : code;
}

wire::ErrorCode outcome_of(const wire::RemoveRaftVoterResponse& response) {
  return response.error_code;
}

wire::ErrorCode outcome_of(const wire::IncrementalAlterConfigsResponse& response) {
  for (const auto& resource : response.responses) {
    if (resource.error_code != wire::ErrorCode::kNone) return resource.error_code;
  }
  return wire::ErrorCode::kNone;
}

template <class Response, class Request>
rt::Task<wire::ErrorCode> ask_controller(const Simulation* world, rt::Loop* loop, Request request) {
  client::ClusterOptions options = patient_client(*world, "operator");
  // A forwarded request takes several round trips, over links that a scenario may have clogged.
  options.channel.request_timeout = std::chrono::seconds(2);
  client::Cluster cluster(*loop, std::move(options));
  wire::ErrorCode code = wire::ErrorCode::kRequestTimedOut;
  while (wire::is_retriable(code)) {
    const auto response = co_await cluster.call_any<Response>(request, cluster.default_deadline());
    code = response ? outcome_of(*response) : wire::ErrorCode::kUnknownServerError;
    if (wire::is_retriable(code)) co_await rt::sleep_for(*loop, cluster.options().backoff_max);
  }
  co_await cluster.close();
  co_return code;
}

rt::Task<> keep_outcome(rt::Task<wire::ErrorCode> asking, std::optional<wire::ErrorCode>* into) {
  *into = co_await std::move(asking);
}

// Through the trial, which meanwhile starts brokers again that may end.
template <class Response, class Request>
wire::ErrorCode operate(ClusterWorld& world, const Request& request) {
  Node& machine = world.operator_machine();
  std::optional<wire::ErrorCode> code;
  rt::Scope scope(machine.loop(0));
  scope.spawn(keep_outcome(ask_controller<Response>(&world.trial().world(), &scope.loop(), request),
                           &code));
  static_cast<void>(world.trial().run_for(kProgressLimit, [&code] { return code.has_value(); }));
  if (code) return *code;
  // The frames of the request may only go on a dead loop.
  machine.crash(CrashKind::kProcess);
  machine.restart();
  return wire::ErrorCode::kRequestTimedOut;
}

wire::ErrorCode ask_to_reassign(ClusterWorld& world, const base::TopicPartition& partition,
                                const std::optional<std::vector<base::BrokerId>>& replicas) {
  wire::AlterPartitionReassignmentsRequest request;
  request.topics.push_back({.name = partition.topic});
  request.topics.front().partitions.push_back(
      {.partition_index = partition.partition, .replicas = replicas});
  const wire::ErrorCode code = operate<wire::AlterPartitionReassignmentsResponse>(world, request);
  if (code == wire::ErrorCode::kNone) {
    world.trial().mark(replicas ? "partition reassigned" : "reassignment cancelled");
  }
  return !replicas && code == wire::ErrorCode::kNoReassignmentInProgress ? wire::ErrorCode::kNone
                                                                         : code;
}

bool expect_agreed(ClusterWorld& world, wire::ErrorCode code, const std::string& otherwise) {
  if (code != wire::ErrorCode::kNone) {
    world.trial().problems().add(otherwise + ": " + wire::to_string(code));
  }
  return world.trial().problems().empty();
}

bool elect_by_type(ClusterWorld& world, const base::TopicPartition& partition, std::int8_t type) {
  wire::ElectLeadersRequest request{.election_type = type};
  request.topic_partitions.emplace().push_back(
      {.topic = partition.topic, .partitions = {partition.partition}});
  return expect_agreed(world, operate<wire::ElectLeadersResponse>(world, request),
                       partition.to_string() + " gets no leader");
}

bool set_config_of(ClusterWorld& world, metadata::ResourceType type, const std::string& name,
                   const std::string& key, const std::optional<std::string>& value) {
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = static_cast<std::int8_t>(type);
  resource.resource_name = name;
  auto& config = resource.configs.emplace_back();
  config.name = key;
  config.value = value.value_or("");
  if (!value) config.config_operation = kDeleteConfig;
  return expect_agreed(world, operate<wire::IncrementalAlterConfigsResponse>(world, request),
                       key + " cannot be changed");
}

}  // namespace

bool reassign(ClusterWorld& world, const base::TopicPartition& partition,
              const std::optional<std::vector<base::BrokerId>>& replicas) {
  return expect_agreed(world, ask_to_reassign(world, partition, replicas),
                       partition.to_string() + " cannot be reassigned");
}

bool is_cancel_refused(ClusterWorld& world, const base::TopicPartition& partition) {
  const wire::ErrorCode code = ask_to_reassign(world, partition, std::nullopt);
  if (code == wire::ErrorCode::kInvalidReplicaAssignment) return true;
  expect_agreed(world, code, "a move of " + partition.to_string() + " cannot be cancelled");
  return false;
}

// The pause lets the brokers hear of a move that began just before the setting.
bool place_by_hand(ClusterWorld& world, const base::TopicName& topic,
                   const std::function<bool()>& script) {
  const std::string key = "moldau.balance.exclude.topics";
  Trial& trial = world.trial();
  // An internal topic grows also without balancing.
  const bool grows = metadata::reserved_row(topic.view()) != nullptr;
  if (!grows && !modes_of(trial.world().options().seed).balances) return script();
  return set_cluster_config(world, key, topic.value()) && trial.run_for(kBalanceInterval) &&
         trial.wait_until_serving() && script() && set_cluster_config(world, key, std::nullopt);
}

bool elect_preferred(ClusterWorld& world, const base::TopicPartition& partition) {
  return elect_by_type(world, partition, kPreferredElection);
}

bool elect_unclean(ClusterWorld& world, const base::TopicPartition& partition) {
  if (!world.registration(partition).has_leader()) world.trial().mark("unclean election");
  return elect_by_type(world, partition, kUncleanElection);
}

bool set_topic_config(ClusterWorld& world, const base::TopicName& topic, const std::string& key,
                      const std::optional<std::string>& value) {
  return set_config_of(world, metadata::ResourceType::kTopic, topic.value(), key, value);
}

bool set_cluster_config(ClusterWorld& world, const std::string& key,
                        const std::optional<std::string>& value) {
  return set_config_of(world, metadata::ResourceType::kBroker, "", key, value);
}

bool throttle_replication(ClusterWorld& world, std::optional<int> rate) {
  wire::IncrementalAlterConfigsRequest request;
  const auto change = [&](metadata::ResourceType type, const std::string& name,
                          const std::string& key, const std::string& value) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(type);
    resource.resource_name = name;
    for (const char* side : {"leader", "follower"}) {
      auto& config = resource.configs.emplace_back();
      config.name = side + key;
      config.value = value;
      if (!rate) config.config_operation = kDeleteConfig;
    }
  };
  const std::string bytes = std::to_string(rate.value_or(0));
  change(metadata::ResourceType::kTopic, world.any_partition().topic.value(),
         ".replication.throttled.replicas", "*");
  change(metadata::ResourceType::kBroker, "", ".replication.throttled.rate", bytes);
  const wire::ErrorCode code = operate<wire::IncrementalAlterConfigsResponse>(world, request);
  if (code != wire::ErrorCode::kNone) {
    world.trial().problems().add("the throttle cannot be changed: " + wire::to_string(code));
  }
  if (rate) world.trial().mark("replication throttled");
  return world.trial().problems().empty();
}

bool remove_voter(ClusterWorld& world, std::size_t server) {
  const broker::Broker& node = world.servers().process(server).broker();
  const raft::ReplicaKey voter = node.raft().voters().by_id().at(id_of_server(server)).key;
  const wire::ErrorCode code = operate<wire::RemoveRaftVoterResponse>(
      world, wire::RemoveRaftVoterRequest{.cluster_id = node.cluster_id(),
                                          .voter_id = voter.id,
                                          .voter_directory_id = voter.directory});
  // It is gone already when a response was lost.
  if (code == wire::ErrorCode::kNone || code == wire::ErrorCode::kVoterNotFound) {
    world.trial().mark("voter removed");
  } else {
    world.trial().problems().add("a voter cannot be removed: " + wire::to_string(code));
  }
  return world.trial().problems().empty();
}

}  // namespace moldau::sim
