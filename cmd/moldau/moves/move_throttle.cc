#include "cmd/moldau/moves/move_throttle.h"

#include <algorithm>
#include <map>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "client/admin.h"
#include "client/settings_admin.h"

namespace moldau::cmd {
namespace {

using client::ClientResult;
using client::ConfigResource;

constexpr const char* kLeaderReplicasKey = "leader.replication.throttled.replicas";
constexpr const char* kFollowerReplicasKey = "follower.replication.throttled.replicas";
constexpr const char* kLeaderRateKey = "leader.replication.throttled.rate";
constexpr const char* kFollowerRateKey = "follower.replication.throttled.rate";
// The longest config value that a metadata record holds.
constexpr std::size_t kConfigValueBytesMax = 32767;

struct ThrottledReplicas {
  std::string leaders;
  std::string followers;
};

void append_replicas(const PartitionMove& move, const BrokerIds& brokers, std::string* list) {
  for (const base::BrokerId id : brokers) {
    base::append_listed(*list, fmt::format("{}:{}", move.id.partition.value(), id.value()), ",");
  }
}

std::string or_all_replicas(const std::string& list) {
  return list.size() > kConfigValueBytesMax ? "*" : list;
}

std::vector<std::string> broker_names(const client::Cluster& cluster) {
  std::vector<std::string> names;
  for (const client::BrokerInfo& broker : cluster.brokers()) {
    names.push_back(std::to_string(broker.id.value()));
  }
  return names;
}

// Goes on after a failure, and returns the last one.
rt::Task<ClientResult<void>> unset_throttle_keys(client::Cluster* cluster, ConfigResource kind,
                                                 std::vector<std::string> names,
                                                 std::vector<std::string> keys) {
  // DescribeConfigs: the value was set on the topic itself, or on the broker itself.
  const std::int8_t own_source = kind == ConfigResource::kTopic ? 1 : 2;
  client::SettingsAdmin admin(*cluster);
  ClientResult<void> result;
  for (const auto& [name, described] : co_await admin.describe(kind, std::move(names))) {
    if (!described) {
      if (described.error().code != wire::ErrorCode::kUnknownTopicOrPartition) {
        result = std::unexpected(described.error());
      }
      continue;
    }
    std::vector<client::SettingChange> changes;
    for (const auto& config : described->configs) {
      if (config.config_source == own_source && std::ranges::count(keys, config.name) > 0) {
        changes.push_back({.name = config.name, .value = std::nullopt});
      }
    }
    if (changes.empty()) continue;
    if (auto changed = co_await admin.change(kind, name, std::move(changes)); !changed) {
      result = std::move(changed);
    }
  }
  co_return result;
}

}  // namespace

rt::Task<ClientResult<void>> set_move_throttle(client::Cluster* cluster, const MovePlan* plan,
                                               std::int64_t bytes_per_second) {
  std::map<base::TopicName, ThrottledReplicas> topics;
  for (const PartitionMove& move : *plan) {
    const BrokerIds added = move.added();
    if (added.empty()) continue;
    // Any of the old replicas may be the leader while the copy runs.
    append_replicas(move, move.from, &topics[move.id.topic].leaders);
    append_replicas(move, added, &topics[move.id.topic].followers);
  }
  if (topics.empty()) co_return {};
  client::SettingsAdmin admin(*cluster);
  const std::string rate = std::to_string(bytes_per_second);
  const std::vector<client::SettingChange> rates{{kLeaderRateKey, rate}, {kFollowerRateKey, rate}};
  for (const std::string& broker : broker_names(*cluster)) {
    CO_TRY(co_await admin.change(ConfigResource::kBroker, broker, rates));
  }
  for (const auto& [topic, replicas] : topics) {
    std::vector<client::SettingChange> lists{
        {kLeaderReplicasKey, or_all_replicas(replicas.leaders)},
        {kFollowerReplicasKey, or_all_replicas(replicas.followers)}};
    auto changed = co_await admin.change(ConfigResource::kTopic, topic.value(), lists);
    // A cluster at moldau.metadata.bytes takes only short lists.
    if (!changed && changed.error().code == wire::ErrorCode::kPolicyViolation) {
      for (client::SettingChange& list : lists) list.value = "*";
      changed = co_await admin.change(ConfigResource::kTopic, topic.value(), lists);
    }
    if (!changed) co_return changed;
  }
  co_return {};
}

rt::Task<ClientResult<void>> remove_move_throttle(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  std::vector<std::string> topics;
  for (const client::TopicInfo& topic : CO_TRY(co_await admin.list_topics())) {
    topics.push_back(topic.name.value());
  }
  const std::vector<std::string> lists{kLeaderReplicasKey, kFollowerReplicasKey};
  const std::vector<std::string> rates{kLeaderRateKey, kFollowerRateKey};
  const auto from_topics =
      co_await unset_throttle_keys(cluster, ConfigResource::kTopic, std::move(topics), lists);
  const auto from_brokers =
      co_await unset_throttle_keys(cluster, ConfigResource::kBroker, broker_names(*cluster), rates);
  co_return from_topics ? from_brokers : from_topics;
}

}  // namespace moldau::cmd
