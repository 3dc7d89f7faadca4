// What a client asks a broker about itself and the cluster.
#include <chrono>
#include <limits>

#include "tests/kafka/differential/scripts.h"
#include "wire/fields/api_versions_request.h"
#include "wire/fields/api_versions_response.h"
#include "wire/fields/describe_cluster_request.h"
#include "wire/fields/describe_cluster_response.h"
#include "wire/fields/describe_log_dirs_request.h"
#include "wire/fields/describe_log_dirs_response.h"
#include "wire/fields/describe_quorum_request.h"
#include "wire/fields/describe_quorum_response.h"
#include "wire/fields/find_coordinator_request.h"
#include "wire/fields/find_coordinator_response.h"
#include "wire/fields/init_producer_id_request.h"
#include "wire/fields/init_producer_id_response.h"
#include "wire/fields/update_features_request.h"
#include "wire/fields/update_features_response.h"

namespace moldau::differential {
namespace {

rt::Task<> ask_versions(World& world) {
  wire::ApiVersionsRequest request;
  request.client_software_name =
      world.pick<std::string>({"apache-kafka-java", "a", "", "-a", "a-", "a b", "ř", "a.b-c1"});
  request.client_software_version = world.pick<std::string>({"4.4.0", "1", "", ".", "1+2"});
  if (world.rng.chance(1, 2)) {
    request.cluster_id = world.pick<std::string>({"MkU3OEVBNTcwNTJENDM2Qg", "", "other"});
    request.node_id = base::BrokerId(world.pick({1, -1, 2}));
  }
  co_await world.both.ask<wire::ApiVersionsResponse>(
      request, world.both.draw_version<wire::ApiVersionsRequest>(world.rng));
}

rt::Task<> describe_cluster(World& world) {
  wire::DescribeClusterRequest request;
  request.include_cluster_authorized_operations = world.rng.chance(1, 2);
  request.endpoint_type = static_cast<std::int8_t>(world.pick({1, 1, 2, 0, 3, -1}));
  request.include_fenced_brokers = world.rng.chance(1, 2);
  co_await world.both.ask<wire::DescribeClusterResponse>(
      request, world.both.draw_version<wire::DescribeClusterRequest>(world.rng));
}

rt::Task<> describe_quorum(World& world) {
  wire::DescribeQuorumRequest request;
  const auto topics = world.rng.below(3);
  for (std::uint64_t i = 0; i < topics; ++i) {
    auto& topic = request.topics.emplace_back();
    topic.topic_name =
        base::TopicName(world.pick<std::string>({"__cluster_metadata", "__cluster_metadata", "t"}));
    topic.partitions.emplace_back().partition_index = base::PartitionIndex(world.pick({0, 0, 1}));
  }
  co_await world.both.ask<wire::DescribeQuorumResponse>(
      request, world.both.draw_version<wire::DescribeQuorumRequest>(world.rng));
}

rt::Task<> describe_log_dirs(World& world) {
  wire::DescribeLogDirsRequest request;
  for (const Topic& known : world.topics) {
    auto& topic = request.topics->emplace_back();
    topic.topic = known.name;
    topic.partitions = {base::PartitionIndex(0), base::PartitionIndex(1)};
  }
  auto& unknown = request.topics->emplace_back();
  unknown.topic = base::TopicName(world.pick<std::string>({"nowhere", "", "a/b"}));
  unknown.partitions = {base::PartitionIndex(world.pick({0, -1}))};
  co_await world.both.ask<wire::DescribeLogDirsResponse>(
      request, world.both.draw_version<wire::DescribeLogDirsRequest>(world.rng));
}

// Only what is refused, or changes nothing: features have no way back.
rt::Task<> update_features(World& world) {
  wire::UpdateFeaturesRequest request;
  request.validate_only = world.rng.chance(1, 2);
  // One at most: Kafka judges several in no order.
  if (!world.rng.chance(1, 6)) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = world.pick<std::string>({"metadata.version", "unknown.version", ""});
    update.max_version_level =
        static_cast<std::int16_t>(world.pick({0, -1, 30000, update.feature.empty() ? 1 : 2}));
    update.upgrade_type = static_cast<std::int8_t>(world.pick({1, 2, 0, 4}));
  }
  co_await world.both.ask<wire::UpdateFeaturesResponse>(
      request, world.both.draw_version<wire::UpdateFeaturesRequest>(world.rng));
}

// Type 1 is in transactions.cc. Type 2 is in share_groups.cc: the question alone makes its topic.
rt::Task<> find_coordinator(World& world) {
  wire::FindCoordinatorRequest request;
  request.key = world.pick<std::string>({"group", "", "another group"});
  request.key_type = static_cast<std::int8_t>(world.pick({0, 0, 0, 3, -1}));
  request.coordinator_keys = {request.key};
  if (world.rng.chance(1, 3)) request.coordinator_keys.emplace_back("second");
  if (world.rng.chance(1, 8)) request.coordinator_keys.clear();
  co_await world.both.ask<wire::FindCoordinatorResponse>(
      request, world.both.draw_version<wire::FindCoordinatorRequest>(world.rng));
}

// Neither names nor ids of transactions.
rt::Task<> init_producer_id(World& world) {
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  if (world.rng.chance(1, 8)) request.transactional_id = base::TransactionalId("");
  request.transaction_timeout_ms =
      base::Milliseconds32(world.pick({60000, 0, -1, std::numeric_limits<std::int32_t>::max()}));
  if (world.rng.chance(1, 4)) {
    request.producer_id = base::ProducerId(world.pick({-1, 5, 1 << 30}));
    request.producer_epoch = base::ProducerEpoch(static_cast<std::int16_t>(world.pick({-1, 0, 7})));
  }
  co_await world.both.ask<wire::InitProducerIdResponse>(
      request, world.both.draw_version<wire::InitProducerIdRequest>(world.rng));
}

constexpr auto kSteps = {&ask_versions,    &describe_cluster, &describe_quorum, &describe_log_dirs,
                         &update_features, &find_coordinator, &init_producer_id};
constexpr int kRounds = 8;

}  // namespace

// All partitions, with those of the offsets topic: how much is in them later depends on when Kafka
// writes the first record of a group.
rt::Task<> run_fresh(World& world) {
  wire::ApiVersionsRequest versions;
  versions.client_software_name = "differential";
  versions.client_software_version = "1";
  for (std::int16_t version = 0; version <= wire::ApiVersionsRequest::kStableVersion; ++version) {
    co_await world.both.ask<wire::ApiVersionsResponse>(versions, version);
  }
  wire::DescribeLogDirsRequest all;
  all.topics.reset();
  for (std::int16_t version = 1; version <= wire::DescribeLogDirsRequest::kStableVersion;
       ++version) {
    co_await world.both.ask<wire::DescribeLogDirsResponse>(all, version);
  }
}

rt::Task<> run_cluster(World& world) {
  for (int round = 0; round < kRounds; ++round) {
    for (const auto step : kSteps) co_await step(world);
  }
}

}  // namespace moldau::differential
