#include "cmd/moldau/common/topic_lookup.h"

#include <algorithm>

#include "base/nearest_word.h"
#include "base/result.h"
#include "client/admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/output.h"
#include "config/residency.h"

namespace moldau::cmd {
namespace {

using client::ClientResult;
using client::TopicInfo;

bool is_unknown_topic(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kUnknownTopicOrPartition;
}

// "; did you mean orders?", or nothing.
rt::Task<std::string> similar_topic_hint(client::Cluster* cluster, base::TopicName name) {
  client::Admin admin(*cluster);
  const auto topics = co_await admin.list_topics();
  if (!topics) co_return "";
  std::vector<std::string_view> names;
  for (const TopicInfo& topic : *topics) names.push_back(topic.name.view());
  const auto similar = base::nearest_word(name.view(), names);
  if (!similar || *similar == name.view()) co_return "";
  co_return "; did you mean " + std::string(*similar) + "?";
}

// The inner result is the topic's own.
rt::Task<ClientResult<ClientResult<TopicInfo>>> describe_once(client::Cluster* cluster,
                                                              base::TopicName name) {
  client::Admin admin(*cluster);
  std::vector<base::TopicName> names{std::move(name)};
  auto described = CO_TRY(co_await admin.describe_topics(std::move(names)));
  co_return ClientResult<ClientResult<TopicInfo>>(std::in_place, std::move(described.front().info));
}

// The response to Metadata is the same whether a broker creates the topic or not.
rt::Task<bool> creates_topics(client::Cluster* cluster) {
  client::SettingsAdmin admin(*cluster);
  for (const client::BrokerInfo& broker : cluster->brokers()) {
    const auto described = co_await admin.describe_one(client::ConfigResource::kBroker,
                                                       std::to_string(broker.id.value()));
    if (!described) continue;
    co_return std::ranges::any_of(described->configs, [](const auto& config) {
      return config.name == "auto.create.topics.enable" && config.value == "true";
    });
  }
  co_return false;
}

// Through Metadata and not CreateTopics, so that the cluster applies its rules for new topics.
rt::Task<ClientResult<TopicInfo>> auto_create(client::Cluster* cluster, base::TopicName name) {
  client::ClusterOptions options = cluster->options();
  options.create_topics = true;
  client::Cluster creating(cluster->loop(), std::move(options));
  ClientResult<TopicInfo> topic = co_await creating.topic(name);
  co_await creating.close();
  co_return topic;
}

// Metadata carries no settings, and a rule that came afterwards would find the replicas placed.
rt::Task<ClientResult<TopicInfo>> create_with_rule(client::Cluster* cluster, base::TopicName name,
                                                   std::string residency) {
  client::Admin admin(*cluster);
  std::vector<client::NewTopic> topics(1, {.name = name});
  topics[0].configs.emplace_back(config::kResidencyKey, std::move(residency));
  const auto outcomes = CO_TRY(co_await admin.create_topics(std::move(topics)));
  for (const client::TopicOutcome& outcome : outcomes) {
    if (outcome.result || outcome.result.error().code == wire::ErrorCode::kTopicAlreadyExists) {
      continue;
    }
    co_return std::unexpected(outcome.result.error());
  }
  co_return co_await cluster->topic(name);
}

}  // namespace

rt::Task<client::ClientError> with_similar_topic(client::Cluster* cluster, base::TopicName name,
                                                 client::ClientError error) {
  if (is_unknown_topic(error)) error.message += co_await similar_topic_hint(cluster, name);
  co_return error;
}

rt::Task<ClientResult<TopicInfo>> find_topic(client::Cluster* cluster, base::TopicName name) {
  ClientResult<TopicInfo> topic = CO_TRY(co_await describe_once(cluster, name));
  if (!topic && is_unknown_topic(topic.error())) {
    const std::string hint = co_await similar_topic_hint(cluster, name);
    if (!hint.empty()) co_return client::fail(topic.error().code, topic.error().message + hint);
  }
  co_return co_await cluster->topic(name);
}

rt::Task<ClientResult<TopicInfo>> find_or_create_topic(client::Cluster* cluster,
                                                       base::TopicName name,
                                                       std::string residency) {
  ClientResult<TopicInfo> topic = CO_TRY(co_await describe_once(cluster, name));
  if (topic) co_return topic;
  if (!is_unknown_topic(topic.error()) || !co_await creates_topics(cluster)) {
    co_return co_await find_topic(cluster, name);
  }
  const std::string hint = co_await similar_topic_hint(cluster, name);
  if (residency.empty()) {
    topic = co_await auto_create(cluster, name);
  } else {
    topic = co_await create_with_rule(cluster, name, std::move(residency));
  }
  if (!topic) co_return topic;
  print_error("created the topic " + name.value() + ", which did not exist" + hint);
  client::Admin admin(*cluster);
  std::vector<base::TopicName> names{name};
  co_await admin.await_metadata(std::move(names),
                                [](const auto& listed) { return !listed.partitions.empty(); });
  co_return topic;
}

}  // namespace moldau::cmd
