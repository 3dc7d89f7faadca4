// Topics are made, looked at, grown and deleted, with names, counts and assignments that may be
// wrong in every way.
#include <algorithm>
#include <chrono>
#include <limits>

#include "tests/kafka/differential/scripts.h"
#include "wire/fields/create_partitions_request.h"
#include "wire/fields/create_partitions_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_topics_request.h"
#include "wire/fields/delete_topics_response.h"
#include "wire/fields/describe_topic_partitions_request.h"
#include "wire/fields/describe_topic_partitions_response.h"
#include "wire/fields/metadata_request.h"
#include "wire/fields/metadata_response.h"

namespace moldau::differential {
namespace {

std::string draw_topic_name(World& world) {
  switch (world.rng.below(12)) {
    case 0:
      return world.pick<std::string>({"", ".", "..", "a/b", "ř", "a b", "__consumer_offsets"});
    case 1:
      return world.prefix + std::string(249 - world.prefix.size(), 'x');
    case 2:
      return std::string(250, 'x');
    case 3:
      return world.topics.empty() ? "t" : world.topics[0].name.value();
    case 4:
      return world.prefix + world.pick<std::string>({"a.b", "a_b"});  // They collide.
    default:
      return world.new_name("topic-");
  }
}

void draw_assignment(World& world, wire::CreateTopicsRequest::CreatableTopic& topic) {
  if (world.rng.chance(3, 4)) topic.num_partitions = topic.replication_factor = -1;
  const auto count = 1 + world.rng.below(3);
  for (std::uint64_t i = 0; i < count; ++i) {
    auto& assignment = topic.assignments.emplace_back();
    const auto usual = static_cast<std::int32_t>(i);
    assignment.partition_index = base::PartitionIndex(world.pick({usual, usual, usual, 0, 7}));
    assignment.broker_ids = {base::BrokerId(world.pick({1, 1, 1, 1, 2, -1}))};
    if (world.rng.chance(1, 10)) assignment.broker_ids.emplace_back(1);
    if (world.rng.chance(1, 12)) assignment.broker_ids.clear();
  }
}

void draw_config(World& world, wire::CreateTopicsRequest::CreatableTopic& topic) {
  auto& config = topic.configs.emplace_back();
  config.name = world.pick<std::string>({"retention.ms", "cleanup.policy", "segment.bytes",
                                         "max.message.bytes", "unknown.key", "min.insync.replicas",
                                         "compression.type"});
  config.value =
      world.pick<std::string>({"1000000000", "compact", "delete", "-1", "0", "", "x", "gzip"});
  if (world.rng.chance(1, 10)) config.value.reset();
}

rt::Task<> create_topics(World& world) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = world.patience;
  request.validate_only = world.rng.chance(1, 4);
  const auto count = world.rng.below(4);
  for (std::uint64_t i = 0; i < count; ++i) {
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(draw_topic_name(world));
    topic.num_partitions = world.pick({1, 2, 3, 5, -1, 0, -2});
    topic.replication_factor = static_cast<std::int16_t>(world.pick({1, 1, 1, -1, 0, 2, -2}));
    if (world.rng.chance(1, 5)) draw_assignment(world, topic);
    while (world.rng.chance(1, 3)) draw_config(world, topic);
  }
  if (!request.topics.empty() && world.rng.chance(1, 10)) {
    request.topics.push_back(request.topics.front());
  }
  const auto answer = co_await world.both.ask<wire::CreateTopicsResponse>(
      request, world.both.draw_version<wire::CreateTopicsRequest>(world.rng));
  co_await world.both.settle();
  if (!answer || request.validate_only) co_return;
  wire::MetadataRequest look;
  look.allow_auto_topic_creation = false;
  for (const auto& topic : answer->topics) {
    if (topic.error_code == wire::ErrorCode::kNone) look.topics->emplace_back().name = topic.name;
  }
  const auto made = co_await world.both.ask<wire::MetadataResponse>(look, std::int16_t{12});
  if (!made) co_return;
  for (const auto& topic : made->topics) {
    world.topics.push_back({.name = topic.name.value_or(base::TopicName()), .id = topic.topic_id});
  }
}

rt::Task<> create_partitions(World& world) {
  wire::CreatePartitionsRequest request;
  request.timeout_ms = world.patience;
  request.validate_only = world.rng.chance(1, 4);
  for (std::uint64_t i = world.rng.below(3); i > 0; --i) {
    auto& topic = request.topics.emplace_back();
    topic.name = world.rng.chance(1, 8) || world.topics.empty()
                     ? base::TopicName("nowhere")
                     : world.topics[world.rng.below(world.topics.size())].name;
    // Kafka lets it grow, and then loses the offsets; we refuse.
    if (topic.name.view() == "__consumer_offsets") topic.name = base::TopicName("nowhere");
    topic.count = world.pick({2, 3, 4, 6, 0, -1, 1});
    topic.assignments.reset();
    if (world.rng.chance(1, 4)) {
      topic.assignments.emplace();
      for (std::uint64_t n = world.rng.below(3); n > 0; --n) {
        topic.assignments->emplace_back().broker_ids = {base::BrokerId(world.pick({1, 1, 2}))};
      }
    }
  }
  co_await world.both.ask<wire::CreatePartitionsResponse>(
      request, world.both.draw_version<wire::CreatePartitionsRequest>(world.rng));
  co_await world.both.settle();
}

rt::Task<> delete_topics(World& world) {
  const std::int16_t version = world.both.draw_version<wire::DeleteTopicsRequest>(world.rng);
  wire::DeleteTopicsRequest request;
  request.timeout_ms = world.patience;
  for (std::uint64_t i = world.rng.below(3); i > 0; --i) {
    auto& state = request.topics.emplace_back();
    const bool known = !world.topics.empty() && world.rng.chance(3, 4);
    const Topic topic =
        known ? world.topics[world.rng.below(world.topics.size())]
              : Topic{.name = base::TopicName(world.pick<std::string>({"nowhere", "", "a/b"})),
                      .id = base::TopicId(kUnknownId)};
    request.topic_names.push_back(topic.name);
    const auto how = world.rng.below(8);
    if (how > 2 || version < 6) state.name = topic.name;
    if (how < 2 || how == 7) state.topic_id = topic.id;
    if (world.patience != kPatience) continue;  // They stay.
    std::erase_if(world.topics, [&](const Topic& each) { return each.name == topic.name; });
  }
  co_await world.both.ask<wire::DeleteTopicsResponse>(request, version);
  co_await world.both.settle();
}

}  // namespace

rt::Task<> ask_metadata(World& world) {
  const std::int16_t version = world.both.draw_version<wire::MetadataRequest>(world.rng);
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_cluster_authorized_operations = world.rng.chance(1, 2);
  request.include_topic_authorized_operations = world.rng.chance(1, 2);
  for (const Topic& topic : world.topics) {
    if (!world.rng.chance(1, 3)) continue;
    auto& wanted = request.topics->emplace_back();
    wanted.name = topic.name;
    if (version < 12 || !world.rng.chance(1, 3) || topic.id.is_zero()) continue;
    wanted.topic_id = topic.id;
    if (!world.rng.chance(1, 6)) wanted.name.reset();
  }
  // Versions below 4 make what they ask for.
  if (version >= 4 && world.rng.chance(1, 3)) {
    auto& unknown = request.topics->emplace_back();
    unknown.name = base::TopicName(world.pick<std::string>({"nowhere", "", "a/b", ".."}));
    if (version >= 12 && world.rng.chance(1, 3)) {
      unknown.topic_id = base::TopicId(kUnknownId);
      unknown.name.reset();
    }
  }
  if (version >= 1 && world.rng.chance(1, 8)) request.topics.reset();
  co_await world.both.ask<wire::MetadataResponse>(request, version);
}

namespace {

rt::Task<> describe_partitions(World& world) {
  wire::DescribeTopicPartitionsRequest request;
  request.response_partition_limit = world.pick({2000, 1, 2, 3, 0, -1, 1 << 30});
  for (const Topic& topic : world.topics) {
    if (world.rng.chance(1, 2)) request.topics.emplace_back().name = topic.name;
  }
  if (world.rng.chance(1, 3)) request.topics.emplace_back().name = base::TopicName("nowhere");
  if (world.rng.chance(1, 3) && !world.topics.empty()) {
    auto& cursor = request.cursor.emplace();
    cursor.topic_name = world.topics[world.rng.below(world.topics.size())].name;
    cursor.partition_index = base::PartitionIndex(world.pick({0, 1, 2, 9, -1}));
  }
  co_await world.both.ask<wire::DescribeTopicPartitionsResponse>(
      request, world.both.draw_version<wire::DescribeTopicPartitionsRequest>(world.rng));
}

constexpr int kTopicRounds = 8;

}  // namespace

rt::Task<> run_topics(World& world) {
  for (int round = 0; round < kTopicRounds; ++round) {
    co_await create_topics(world);
    co_await ask_metadata(world);
    co_await create_partitions(world);
    co_await describe_partitions(world);
    co_await ask_metadata(world);
    if (round % 3 == 2) co_await delete_topics(world);
  }
}

rt::Task<> run_hasty(World& world) {
  for (const int milliseconds : {0, -1, 0, -1, 0, -1}) {
    world.patience = base::Milliseconds32(milliseconds);
    co_await create_topics(world);
    co_await create_partitions(world);
    co_await elect_leaders(world);
    co_await delete_topics(world);
  }
  world.patience = kPatience;
}

}  // namespace moldau::differential
