// The request for each topic, and what the log says when it fails.
#include "apis/coordinator_topic.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "apis/broker_services.h"
#include "apis/forward.h"
#include "apis/internal_replicas.h"
#include "config/replication_floor.h"
#include "config/share_settings.h"
#include "metadata/default_copies.h"
#include "replication/topic_lookup.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"

namespace moldau::broker {
namespace {

// Below the client's own request timeout, so that it gets an answer.
constexpr base::Milliseconds32 kCoordinatorTopicTimeout{10'000};
constexpr base::Duration kRefusalPause = std::chrono::seconds(2);

struct WantedTopic {
  wire::CreateTopicsRequest::CreatableTopic topic;
  std::string_view log_name;
  std::string_view users;
  std::string_view factor_key;
  std::string_view min_isr_key = {};

  void set(std::string name, std::string value) {
    auto& config = topic.configs.emplace_back();
    config.name = std::move(name);
    config.value = std::move(value);
  }
};

WantedTopic wanted_for(const config::OffsetsSettings& offsets, std::int16_t replicas) {
  WantedTopic wanted{.log_name = "groups",
                     .users = "consumer groups",
                     .factor_key = "offsets.topic.replication.factor"};
  wanted.topic.name = base::TopicName(std::string(kOffsetsTopic));
  wanted.topic.num_partitions = offsets.topic_partitions;
  wanted.topic.replication_factor = replicas;
  wanted.set("cleanup.policy", "compact");
  wanted.set("compression.type", "producer");
  wanted.set("segment.bytes", std::to_string(offsets.topic_segment_bytes));
  return wanted;
}

// What its own keys do not say follows the replicas of the offsets.
WantedTopic wanted_for(const config::BrokerConfig& config, std::int16_t offsets_replicas) {
  config::TransactionSettings settings = config.transactions;
  if (!config.layers.is_set("transaction.state.log.replication.factor")) {
    settings.topic_replication_factor = offsets_replicas;
  }
  if (!config.layers.is_set("transaction.state.log.min.isr")) {
    settings.topic_min_isr = std::min(settings.topic_min_isr, settings.topic_replication_factor);
  }
  WantedTopic wanted{.log_name = "transactions",
                     .users = "transactions",
                     .factor_key = "transaction.state.log.replication.factor",
                     .min_isr_key = "transaction.state.log.min.isr"};
  wanted.topic.name = base::TopicName(std::string(kTransactionsTopic));
  wanted.topic.num_partitions = settings.topic_partitions;
  wanted.topic.replication_factor = static_cast<std::int16_t>(settings.topic_replication_factor);
  wanted.set("cleanup.policy", "compact");
  wanted.set("compression.type", "uncompressed");
  wanted.set("min.insync.replicas", std::to_string(settings.topic_min_isr));
  wanted.set("segment.bytes", std::to_string(settings.topic_segment_bytes));
  wanted.set("unclean.leader.election.enable", "false");
  return wanted;
}

// Likewise. Its coordinators prune it, so nothing else may remove a record.
WantedTopic wanted_for_shares(const config::Layers& layers, std::int16_t offsets_replicas) {
  config::ShareCoordinatorSettings settings = config::resolve_share_coordinator(layers);
  WantedTopic wanted{.log_name = "groups",
                     .users = "share groups",
                     .factor_key = "share.coordinator.state.topic.replication.factor",
                     .min_isr_key = "share.coordinator.state.topic.min.isr"};
  if (!layers.is_set(wanted.factor_key)) settings.topic_replication_factor = offsets_replicas;
  if (!layers.is_set(wanted.min_isr_key)) {
    settings.topic_min_isr = std::min(settings.topic_min_isr, settings.topic_replication_factor);
  }
  wanted.topic.name = base::TopicName(std::string(kShareStateTopic));
  wanted.topic.num_partitions = settings.topic_partitions;
  wanted.topic.replication_factor = static_cast<std::int16_t>(settings.topic_replication_factor);
  wanted.set("cleanup.policy", "delete");
  wanted.set("compression.type", "producer");
  wanted.set("min.insync.replicas", std::to_string(settings.topic_min_isr));
  wanted.set("segment.bytes", std::to_string(settings.topic_segment_bytes));
  wanted.set("retention.ms", "-1");
  // Kafka leaves this to the broker's log.retention.bytes, which would delete live snapshots.
  wanted.set("retention.bytes", "-1");
  return wanted;
}

// A minimum that was capped for a small cluster would stay when the topic gains replicas.
void leave_minimum_to_cluster(const config::Layers& layers, const metadata::Image& image,
                              WantedTopic& wanted) {
  if (wanted.topic.replication_factor >= config::kSafeReplicas ||
      layers.is_set(wanted.min_isr_key) || !metadata::has_min_isr_by_replicas(image)) {
    return;
  }
  std::erase_if(wanted.topic.configs,
                [](const auto& setting) { return setting.name == config::kMinIsrKey; });
}

}  // namespace

CoordinatorTopic::CoordinatorTopic(BrokerServices& broker, Of of)
    : broker_(&broker), of_(of), creating_(broker.loop0()) {}

rt::Task<> CoordinatorTopic::create() {
  const auto guard = co_await creating_.lock();
  rt::Loop& loop = broker_->loop0();
  const config::BrokerConfig& config = broker_->config();
  wanted_since_ = wanted_since_.value_or(loop.now());
  const auto replicas = internal_replicas(*broker_, loop.now() - *wanted_since_);
  if (!replicas) co_return;
  WantedTopic wanted = of_ == Of::kGroups   ? wanted_for(config.offsets, *replicas)
                       : of_ == Of::kShares ? wanted_for_shares(config.layers, *replicas)
                                            : wanted_for(config, *replicas);
  leave_minimum_to_cluster(config.layers, *broker_->image(), wanted);
  const base::TopicName& topic_name = wanted.topic.name;
  if (broker_->image()->topic(topic_name.view()) != nullptr || loop.now() < refused_until_)
    co_return;
  wire::CreateTopicsRequest request;
  request.timeout_ms = kCoordinatorTopicTimeout;
  request.topics.push_back(wanted.topic);
  const auto answer =
      co_await broker_->controller_channel().call<wire::CreateTopicsResponse>(std::move(request));
  const auto* topic = answer && !answer->topics.empty() ? &answer->topics.front() : nullptr;
  if (topic != nullptr && (topic->error_code == wire::ErrorCode::kNone ||
                           topic->error_code == wire::ErrorCode::kTopicAlreadyExists)) {
    co_await catch_up(broker_);
    co_return;
  }
  refused_until_ = loop.now() + kRefusalPause;
  const std::string why = topic == nullptr ? "the controller does not answer"
                                           : topic->error_message.value_or("") + " (" +
                                                 std::string(name(topic->error_code)) + ")";
  if (topic == nullptr || topic->error_code != wire::ErrorCode::kInvalidReplicationFactor) {
    LOG_WARN(loop.log(), wanted.log_name,
             "{users} have to wait: {topic} cannot be created: {error}", wanted.users, topic_name,
             why);
    co_return;
  }
  LOG_WARN(loop.log(), wanted.log_name,
           "{users} have to wait: {topic} cannot be created: {error}; with fewer than {brokers} "
           "brokers, set {key} to their number",
           wanted.users, topic_name, why, wanted.topic.replication_factor, wanted.factor_key);
}

}  // namespace moldau::broker
