// Configurations of brokers, topics, groups and client metrics: read, set, added to and taken back.
#include <limits>

#include "tests/kafka/differential/scripts.h"
#include "wire/fields/alter_configs_request.h"
#include "wire/fields/alter_configs_response.h"
#include "wire/fields/describe_configs_request.h"
#include "wire/fields/describe_configs_response.h"
#include "wire/fields/incremental_alter_configs_request.h"
#include "wire/fields/incremental_alter_configs_response.h"
#include "wire/fields/list_config_resources_request.h"
#include "wire/fields/list_config_resources_response.h"

namespace moldau::differential {
namespace {

constexpr std::int8_t kBrokerResource = 4;
constexpr std::int8_t kMetricsResource = 16;
constexpr std::int8_t kGroupResource = 32;

struct Resource {
  std::int8_t type = 0;
  std::string name;
};

Resource draw_resource(World& world) {
  switch (world.rng.below(10)) {
    case 0:
      return {.type = kBrokerResource, .name = world.pick<std::string>({"1", "", "2", "x"})};
    case 1:
      return {.type = static_cast<std::int8_t>(world.pick({0, 1, 3, 8, 16, 32, 99})),
              .name = world.pick<std::string>({"", "1", "somebody"})};
    case 2:
      return {.type = kTopicResource, .name = world.pick<std::string>({"nowhere", "", "a/b"})};
    default:
      return {.type = kTopicResource,
              .name = world.topics.empty()
                          ? "nowhere"
                          : world.topics[world.rng.below(world.topics.size())].name.value()};
  }
}

std::string draw_key(World& world) {
  return world.pick<std::string>({"retention.ms", "cleanup.policy", "segment.bytes",
                                  "max.message.bytes", "min.insync.replicas", "compression.type",
                                  "message.timestamp.type", "unknown.key", "", "flush.messages"});
}

std::string draw_value(World& world) {
  return world.pick<std::string>({"1000000000", "compact", "delete", "compact,delete", "-1", "0",
                                  "", "x", "gzip", "1048576", "LogAppendTime", "CreateTime"});
}

rt::Task<> describe(World& world) {
  wire::DescribeConfigsRequest request;
  request.include_synonyms = world.rng.chance(1, 2);
  request.include_documentation = world.rng.chance(1, 4);
  for (std::uint64_t i = world.rng.below(3); i > 0; --i) {
    const Resource drawn = draw_resource(world);
    auto& resource = request.resources.emplace_back();
    resource.resource_type = drawn.type;
    resource.resource_name = drawn.name;
    if (world.rng.chance(1, 2)) resource.configuration_keys.reset();
    if (!resource.configuration_keys) continue;
    while (world.rng.chance(2, 3)) resource.configuration_keys->push_back(draw_key(world));
  }
  co_await world.both.ask<wire::DescribeConfigsResponse>(
      request, world.both.draw_version<wire::DescribeConfigsRequest>(world.rng));
}

// Of topics and unknown things only: a broker's settings would change the worlds that follow
// (run_settings() takes its own back).
Resource draw_altered(World& world) {
  const Resource drawn = draw_resource(world);
  const bool lasting = drawn.type == kBrokerResource && (drawn.name == "1" || drawn.name.empty());
  return lasting ? Resource{.type = kTopicResource, .name = "nowhere"} : drawn;
}

rt::Task<> alter_some(World& world) {
  wire::IncrementalAlterConfigsRequest request;
  request.validate_only = world.rng.chance(1, 4);
  for (std::uint64_t i = world.rng.below(3); i > 0; --i) {
    const Resource drawn = draw_altered(world);
    auto& resource = request.resources.emplace_back();
    resource.resource_type = drawn.type;
    resource.resource_name = drawn.name;
    while (world.rng.chance(2, 3)) {
      auto& config = resource.configs.emplace_back();
      config.name = draw_key(world);
      config.config_operation = static_cast<std::int8_t>(world.pick({0, 0, 0, 1, 2, 3, 4, -1}));
      config.value = draw_value(world);
      if (world.rng.chance(1, 8)) config.value.reset();
    }
  }
  co_await world.both.ask<wire::IncrementalAlterConfigsResponse>(
      request, world.both.draw_version<wire::IncrementalAlterConfigsRequest>(world.rng));
  co_await world.both.settle();
}

rt::Task<> alter_all(World& world) {
  wire::AlterConfigsRequest request;
  request.validate_only = world.rng.chance(1, 4);
  for (std::uint64_t i = world.rng.below(3); i > 0; --i) {
    const Resource drawn = draw_altered(world);
    auto& resource = request.resources.emplace_back();
    resource.resource_type = drawn.type;
    resource.resource_name = drawn.name;
    while (world.rng.chance(1, 2)) {
      auto& config = resource.configs.emplace_back();
      config.name = draw_key(world);
      config.value = draw_value(world);
      if (world.rng.chance(1, 8)) config.value.reset();
    }
  }
  co_await world.both.ask<wire::AlterConfigsResponse>(
      request, world.both.draw_version<wire::AlterConfigsRequest>(world.rng));
  co_await world.both.settle();
}

rt::Task<> list_resources(World& world) {
  const std::int16_t version = world.both.draw_version<wire::ListConfigResourcesRequest>(world.rng);
  wire::ListConfigResourcesRequest request;
  if (version >= 1 && world.rng.chance(1, 2)) {
    request.resource_types = {static_cast<std::int8_t>(world.pick({2, 4, 8, 16, 32, 0}))};
  }
  co_await world.both.ask<wire::ListConfigResourcesResponse>(request, version);
}

// What a broker, a group or a subscription to client metrics has for as long as a script looks.
struct Setting {
  std::string name;
  std::string value;
};
struct Trial {
  Resource resource;
  std::vector<Setting> settings;
  bool incremental = true;
};

// Nothing that a world compares depends on these.
std::vector<Setting> harmless_settings(std::int8_t type) {
  switch (type) {
    case kBrokerResource:
      return {{"background.threads", "12"},
              {"log.index.interval.bytes", "8192"},
              {"max.connections", "1000000"},
              {"message.max.bytes", "2000000"}};
    case kGroupResource:
      return {{"consumer.heartbeat.interval.ms", "6000"},
              {"consumer.session.timeout.ms", "50000"},
              {"share.auto.offset.reset", "earliest"},
              {"streams.num.standby.replicas", "1"}};
    default:
      return {{"interval.ms", "60000"},
              {"match", "client_software_name=nobody"},
              {"metrics", "org.apache.kafka.consumer."}};
  }
}

Trial draw_trial(World& world) {
  Trial trial;
  trial.resource.type = static_cast<std::int8_t>(
      world.pick<int>({kBrokerResource, kBrokerResource, kGroupResource, kMetricsResource}));
  trial.resource.name = trial.resource.type == kBrokerResource ? world.pick<std::string>({"1", ""})
                                                               : world.new_name("settings-");
  trial.settings = harmless_settings(trial.resource.type);
  while (trial.settings.size() > 1 && world.rng.chance(1, 2)) {
    trial.settings.erase(trial.settings.begin() +
                         static_cast<std::ptrdiff_t>(world.rng.below(trial.settings.size())));
  }
  trial.incremental = world.rng.chance(1, 2);
  return trial;
}

rt::Task<> alter_by_key(World& world, const Trial& trial, bool back) {
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = trial.resource.type;
  resource.resource_name = trial.resource.name;
  for (const Setting& setting : trial.settings) {
    auto& config = resource.configs.emplace_back();
    config.name = setting.name;
    config.config_operation = back ? 1 : 0;  // delete, set
    config.value.reset();
    if (!back) config.value = setting.value;
  }
  co_await world.both.ask<wire::IncrementalAlterConfigsResponse>(
      request, world.both.draw_version<wire::IncrementalAlterConfigsRequest>(world.rng));
}

// Whoever names no setting takes all of them back.
rt::Task<> alter_as_a_whole(World& world, const Trial& trial, bool back) {
  wire::AlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = trial.resource.type;
  resource.resource_name = trial.resource.name;
  std::vector<Setting> settings = back ? std::vector<Setting>() : trial.settings;
  // With eligible leader replicas Kafka refuses a request that leaves this out. We keep the value.
  if (trial.resource.name.empty()) settings.push_back({"min.insync.replicas", "1"});
  for (const Setting& setting : settings) {
    auto& config = resource.configs.emplace_back();
    config.name = setting.name;
    config.value = setting.value;
  }
  co_await world.both.ask<wire::AlterConfigsResponse>(
      request, world.both.draw_version<wire::AlterConfigsRequest>(world.rng));
}

rt::Task<> describe_trial(World& world, const Trial& trial) {
  wire::DescribeConfigsRequest request;
  request.include_synonyms = true;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = trial.resource.type;
  resource.resource_name = trial.resource.name;
  resource.configuration_keys.emplace();
  for (const Setting& setting : harmless_settings(trial.resource.type)) {
    resource.configuration_keys->push_back(setting.name);
  }
  co_await world.both.ask<wire::DescribeConfigsResponse>(
      request, world.both.draw_version<wire::DescribeConfigsRequest>(world.rng));
}

constexpr int kConfigRounds = 10;
constexpr int kTrials = 5;

}  // namespace

rt::Task<> run_settings(World& world) {
  for (int i = 0; i < kTrials; ++i) {
    const Trial trial = draw_trial(world);
    for (const bool back : {false, true}) {
      if (trial.incremental) {
        co_await alter_by_key(world, trial, back);
      } else {
        co_await alter_as_a_whole(world, trial, back);
      }
      co_await world.both.settle();
      co_await describe_trial(world, trial);
      co_await list_resources(world);
    }
  }
}

rt::Task<> run_configs(World& world) {
  for (int round = 0; round < kConfigRounds; ++round) {
    co_await alter_some(world);
    co_await describe(world);
    if (round % 2 == 0) co_await alter_all(world);
    if (round % 2 == 0) co_await describe(world);
    if (round % 4 == 0) co_await list_resources(world);
  }
}

}  // namespace moldau::differential
