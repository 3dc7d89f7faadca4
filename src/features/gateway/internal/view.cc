// Chooses a client's view, and rewrites the responses that name nodes.
#include "gateway/internal/view.h"

#include <array>
#include <system_error>

#include "apis/api_context.h"
#include "gateway/internal/frames.h"
#include "gateway/internal/rewrite.h"
#include "server/client_software.h"
#include "wire/api_versions_response.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_quorum_response.h"
#include "wire/describe_topic_partitions_response.h"
#include "wire/find_coordinator_response.h"
#include "wire/metadata_response.h"

namespace moldau::broker::gateway {
namespace {

struct GoodSoftware {
  std::string_view name;
  std::pair<int, int> since;
};

// Good clients are listed, not bad ones: the bindings of librdkafka give names of their own, and
// librdkafka before 2.10 takes brokers at one address for one broker.
// sarama keeps them apart, but programs use it to ask each broker for its groups, and it does not
// tell which broker it means: they would get every group once for each broker.
constexpr std::array<GoodSoftware, 4> kGoodSoftware = {
    {{"apache-kafka-java", {0, 0}}, {"moldau", {0, 0}}, {"librdkafka", {2, 10}}, {"kgo", {1, 21}}}};

// How the default client ids begin. These programs choose replicas from the list of brokers, and
// kminion has no other sign of a dead broker. Each bears a group that is listed several times.
constexpr std::array<std::string_view, 3> kProgramsThatNeedBrokers = {"terraform-provider-kafka",
                                                                      "kafkactl", "kminion"};

template <class Broker>
void show_brokers(const View& view, std::vector<Broker>& brokers, base::BrokerId Broker::* id) {
  if (view.is_single()) {
    brokers.assign(1, {});
    brokers.front().*id = kVirtualNode;
  }
  for (Broker& broker : brokers) view.show_address(broker);
}

// The virtual node takes the leader's place, and the other replicas keep their ids. So each list
// keeps its length, and the leader is first only where it is the preferred one. Clients bear ids
// that are not in the list of brokers, because a dead broker's is not there either. For the few
// that do not, the virtual node takes every place.
template <class PartitionEntry>
void show_partition(const Sight& sight, PartitionEntry& partition) {
  const base::BrokerId leader = partition.leader_id;
  partition.leader_id = sight.view.node(leader);
  for (auto* ids : {&partition.replica_nodes, &partition.isr_nodes, &partition.offline_replicas}) {
    std::ranges::replace_if(
        *ids, [&](base::BrokerId id) { return id == leader || !sight.names_followers; },
        kVirtualNode);
  }
}

void show(const Sight& sight, wire::MetadataResponse& response) {
  const View& view = sight.view;
  show_brokers(view, response.brokers, &wire::MetadataResponse::MetadataResponseBroker::node_id);
  if (!view.is_single()) return;
  response.controller_id = view.node(response.controller_id);
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) show_partition(sight, partition);
  }
}

void show(const Sight& sight, wire::DescribeTopicPartitionsResponse& response) {
  if (!sight.view.is_single()) return;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) show_partition(sight, partition);
  }
}

void show(const Sight& sight, wire::DescribeClusterResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return;
  show_brokers(sight.view, response.brokers,
               &wire::DescribeClusterResponse::DescribeClusterBroker::broker_id);
  response.controller_id = sight.view.node(response.controller_id);
}

void show(const Sight& sight, wire::FindCoordinatorResponse& response) {
  const auto show_one = [&sight](auto& coordinator) {
    if (coordinator.host.empty()) return;
    coordinator.node_id = sight.view.node(coordinator.node_id);
    sight.view.show_address(coordinator);
  };
  show_one(response);
  for (auto& coordinator : response.coordinators) show_one(coordinator);
}

// No client reaches a controller through the load balancer.
void show(const Sight&, wire::DescribeQuorumResponse& response) {
  for (auto& node : response.nodes) node.listeners.clear();
}

// A client may use what it has learned here on a connection that lands elsewhere, and any request
// may be relayed: so during an upgrade it hears only of what all brokers serve.
void show(const Sight& sight, wire::ApiVersionsResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return;
  const ImagePtr image = sight.shard->image();
  for (const auto& [id, broker] : image->brokers()) {
    const wire::ApiVersionsResponse* theirs = sight.tunnels->versions_of(id);
    if (theirs != nullptr) keep_common_versions(response, *theirs);
  }
}

template <class Response>
Answer rewrite_as(const Sight& sight, const RequestContext& context, Answer original) {
  Response response;
  if (!original.frame || !read_response(context, original.frame->flatten(), response)) {
    return original;
  }
  show(sight, response);
  Answer rewritten = answer(*sight.shard, context, response);
  rewritten.throttle = original.throttle;
  rewritten.close = rewritten.close || original.close;
  return rewritten;
}

}  // namespace

bool copes_with_real_view(std::string_view software, std::string_view version) {
  const ClientSoftware told = client_software(software, version);
  const auto* good = std::ranges::find(kGoodSoftware, told.name, &GoodSoftware::name);
  return good != kGoodSoftware.end() && told.release >= good->since;
}

// franz-go sends DescribeLogDirs to each replica, and fails for an unknown one. The two bindings of
// librdkafka read through a null pointer when they describe such a topic.
bool bears_unlisted_replicas(std::string_view software, std::string_view version) {
  const std::pair<int, int> release = client_software(software, version).release;
  return software != "kgo" &&
         (software != "confluent-kafka-python" || release != std::pair(2, 3)) &&
         (software != "confluent-kafka-javascript" || release >= std::pair(1, 9));
}

bool needs_real_view(std::string_view client_id) {
  return std::ranges::any_of(kProgramsThatNeedBrokers,
                             [&](std::string_view start) { return client_id.starts_with(start); });
}

bool adds_up_sizes(std::string_view client_id) { return client_id.starts_with("kminion"); }

void keep_common_versions(wire::ApiVersionsResponse& ours,
                          const wire::ApiVersionsResponse& theirs) {
  using Range = wire::ApiVersionsResponse::ApiVersion;
  for (Range& range : ours.api_keys) {
    const auto other = std::ranges::find(theirs.api_keys, range.api_key, &Range::api_key);
    if (other == theirs.api_keys.end()) {
      range.max_version = -1;
      continue;
    }
    range.min_version = std::max(range.min_version, other->min_version);
    range.max_version = std::min(range.max_version, other->max_version);
  }
  std::erase_if(ours.api_keys,
                [](const Range& range) { return range.max_version < range.min_version; });
}

Rewrite rewrite_of(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kApiVersions:
      return &rewrite_as<wire::ApiVersionsResponse>;
    case wire::ApiKey::kMetadata:
      return &rewrite_as<wire::MetadataResponse>;
    case wire::ApiKey::kDescribeTopicPartitions:
      return &rewrite_as<wire::DescribeTopicPartitionsResponse>;
    case wire::ApiKey::kDescribeCluster:
      return &rewrite_as<wire::DescribeClusterResponse>;
    case wire::ApiKey::kFindCoordinator:
      return &rewrite_as<wire::FindCoordinatorResponse>;
    case wire::ApiKey::kDescribeQuorum:
      return &rewrite_as<wire::DescribeQuorumResponse>;
    default:
      return nullptr;
  }
}

}  // namespace moldau::broker::gateway
