// Checks and creates the topic, and produces to its leader.
#include "share_leader/dead_letters.h"

#include <optional>
#include <utility>

#include "apis/broker_services.h"
#include "apis/forward.h"
#include "apis/internal_replicas.h"
#include "apis/security/letter_orders.h"
#include "config/letter_keys.h"
#include "config/residency.h"
#include "rt/call.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"

namespace moldau::broker::share_leader {
namespace {

constexpr base::Milliseconds32 kLetterTimeout{10'000};
// More than a Produce request has around one batch.
constexpr std::size_t kProduceOverheadBytes = 512;
constexpr base::Milliseconds64 kDefaultLettersRetention = std::chrono::days(30);
constexpr std::int64_t kDefaultLettersBytesMax = std::int64_t{1} << 30;
constexpr std::int64_t kDefaultLettersSegmentBytes = std::int64_t{64} << 20;

config::Residency residency_of(const metadata::Image& image, std::string_view topic) {
  return config::Residency::of_topic(image.configs(metadata::ResourceType::kTopic, topic));
}

// Loop 0.
rt::Task<std::expected<void, std::string>> create_letter_topic(BrokerServices* broker,
                                                               std::string name,
                                                               config::Residency residency) {
  if (!co_await await_default_replicas(broker, broker->loop0().now() + kLetterTimeout)) {
    co_return std::unexpected("topic " + name + " waits for brokers that are starting");
  }
  wire::CreateTopicsRequest request;
  request.timeout_ms = kLetterTimeout;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(name);
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  const auto set = [&topic](std::string_view key, std::string value) {
    topic.configs.emplace_back().name = key;
    topic.configs.back().value = std::move(value);
  };
  if (name == config::kDefaultLetterTopic) {
    topic.num_partitions = 1;
    set("cleanup.policy", "delete");
    set("retention.ms", std::to_string(kDefaultLettersRetention.count()));
    set("retention.bytes", std::to_string(kDefaultLettersBytesMax));
    set("segment.bytes", std::to_string(kDefaultLettersSegmentBytes));
  } else {
    set("errors.deadletterqueue.group.enable", "true");
  }
  set("message.timestamp.type", "CreateTime");
  if (residency.restricts()) set(config::kResidencyKey, residency.list());
  const auto response =
      co_await broker->controller_channel().call<wire::CreateTopicsResponse>(std::move(request));
  if (!response || response->topics.empty()) {
    co_return std::unexpected("no controller responds to the creation of topic " + name);
  }
  const auto& created = response->topics.front();
  if (created.error_code != wire::ErrorCode::kNone &&
      created.error_code != wire::ErrorCode::kTopicAlreadyExists) {
    co_return std::unexpected(
        "topic " + name + " cannot be created: " +
        created.error_message.value_or(std::string(wire::name(created.error_code))));
  }
  co_await catch_up(broker);
  co_return {};
}

std::expected<LetterTarget, std::string> check_target(const metadata::Image& image,
                                                      const std::string& name,
                                                      base::TopicIdPartition source) {
  const metadata::Topic* from = image.topic(source.topic_id);
  const metadata::Topic* topic = image.topic(std::string_view(name));
  if (from == nullptr) return std::unexpected("their own topic is deleted");
  if (topic == nullptr || topic->partitions.size() == 0) {
    return std::unexpected("topic " + name +
                           " does not exist; create it with errors.deadletterqueue.group.enable="
                           "true");
  }
  if (!is_letter_topic(image, name)) {
    return std::unexpected("topic " + name + " lacks errors.deadletterqueue.group.enable=true");
  }
  const config::Residency rule = residency_of(image, from->name.view());
  if (name != config::kDefaultLetterTopic && !rule.covers(residency_of(image, name))) {
    return std::unexpected("the rule " + rule.rule_of(from->name.view()) +
                           " keeps them from topic " + name + "; give that topic the same rule");
  }
  const base::PartitionIndex index(source.partition.value() %
                                   static_cast<std::int32_t>(topic->partitions.size()));
  const metadata::Partition* partition = topic->partitions.find(index);
  if (partition == nullptr || !partition->has_leader()) {
    return std::unexpected(base::TopicPartition{topic->name, index}.to_string() + " has no leader");
  }
  return LetterTarget{topic->name, {topic->id, index}, partition->leader};
}

// Its letters only name their records, so no right on their topic and no residency rule counts.
rt::Task<std::expected<LetterTarget, std::string>> find_default_target(
    ApiContext* shard, base::TopicIdPartition source) {
  const std::string name(config::kDefaultLetterTopic);
  if (shard->image()->topic(config::kDefaultLetterTopic) == nullptr) {
    BrokerServices& broker = shard->broker();
    CO_TRY(
        co_await rt::call(shard->loop(), broker.loop0(), create_letter_topic(&broker, name, {})));
  }
  co_return check_target(*shard->image(), name, source);
}

}  // namespace

bool is_letter_topic(const metadata::Image& image, std::string_view topic) {
  return topic == config::kDefaultLetterTopic ||
         config::takes_dead_letters(image.configs(metadata::ResourceType::kTopic, topic));
}

rt::Task<std::expected<LetterTarget, std::string>> find_letter_target(
    ApiContext* shard, config::ShareGroupSettings settings, base::TopicIdPartition source) {
  const std::string& name = settings.dead_letter_topic;
  if (name.empty()) co_return co_await find_default_target(shard, source);
  if (name.starts_with("__")) {
    co_return std::unexpected("the name " + name +
                              " begins with __; set another errors.deadletterqueue.topic.name");
  }
  if (!name.starts_with(settings.dead_letter_prefix)) {
    co_return std::unexpected("the name " + name + " does not begin with " +
                              settings.dead_letter_prefix +
                              " (errors.deadletterqueue.topic.name.prefix); set another "
                              "errors.deadletterqueue.topic.name");
  }
  ImagePtr image = shard->image();
  const metadata::Topic* from = image->topic(source.topic_id);
  if (from != nullptr) {
    std::string why = letter_order_refusal(*shard, settings.dead_letter_authors, from->name,
                                           settings.dead_letter_copies_record);
    if (!why.empty()) co_return std::unexpected(std::move(why));
  }
  if (settings.dead_letter_creates_topics && from != nullptr &&
      image->topic(std::string_view(name)) == nullptr) {
    BrokerServices& broker = shard->broker();
    CO_TRY(co_await rt::call(
        shard->loop(), broker.loop0(),
        create_letter_topic(&broker, name, residency_of(*image, from->name.view()))));
    image = shard->image();
  }
  co_return check_target(*image, name, source);
}

rt::Task<std::expected<void, LetterFailure>> send_letters(ApiContext* shard, LetterTarget target,
                                                          const LetterBatch* batch) {
  using enum wire::ErrorCode;
  // A leader closes the connection at a request that is too large, which would look like an outage.
  ProduceOutcome outcome;
  if (batch->bytes.size() + kProduceOverheadBytes > shard->limits().request_bytes_max) {
    outcome.error = kMessageTooLarge;
    outcome.message = "the batch exceeds socket.request.max.bytes";
  } else {
    outcome = co_await produce_as_node(shard, target, batch->bytes, kLetterTimeout);
  }
  if (outcome.error == kNone) co_return {};
  LetterFailure failure{
      .cause = base::TopicPartition{target.topic, target.id.partition}.to_string() + " gives " +
               std::string(wire::name(outcome.error)),
      .refused = {outcome.error, batch->count, batch->first, batch->has_copies}};
  if (!outcome.message.empty()) failure.cause += " (" + outcome.message + ")";
  if (outcome.error == kMessageTooLarge) failure.cause += "; raise its max.message.bytes";
  if (outcome.error == kTopicAuthorizationFailed)
    failure.cause += "; allow the brokers to write it";
  co_return std::unexpected(std::move(failure));
}

}  // namespace moldau::broker::share_leader
