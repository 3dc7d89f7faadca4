#include "apis/offsets_topic.h"

#include <string>

#include "apis/broker_services.h"
#include "apis/forward.h"
#include "replication/topic_lookup.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"

namespace moldau::broker {
namespace {

// Below the client's own request timeout, so that it gets an answer.
constexpr base::Milliseconds32 kOffsetsTopicTimeout{10'000};
constexpr base::Duration kRefusalPause = std::chrono::seconds(2);

wire::CreateTopicsRequest request_for(const config::OffsetsSettings& offsets) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kOffsetsTopicTimeout;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(std::string(kOffsetsTopic));
  topic.num_partitions = offsets.topic_partitions;
  topic.replication_factor = static_cast<std::int16_t>(offsets.topic_replication_factor);
  const auto set = [&](std::string name, std::string value) {
    auto& config = topic.configs.emplace_back();
    config.name = std::move(name);
    config.value = std::move(value);
  };
  set("cleanup.policy", "compact");
  set("compression.type", "producer");
  set("segment.bytes", std::to_string(offsets.topic_segment_bytes));
  return request;
}

}  // namespace

OffsetsTopic::OffsetsTopic(BrokerServices& broker) : broker_(&broker), creating_(broker.loop0()) {}

rt::Task<> OffsetsTopic::create() {
  const auto guard = co_await creating_.lock();
  rt::Loop& loop = broker_->loop0();
  if (broker_->image()->topic(kOffsetsTopic) != nullptr || loop.now() < refused_until_) co_return;
  const auto answer = co_await broker_->controller_channel().call<wire::CreateTopicsResponse>(
      request_for(broker_->config().offsets));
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
    LOG_WARN(loop.log(), "groups",
             "consumer groups have to wait: {topic} cannot be created: {error}", kOffsetsTopic,
             why);
    co_return;
  }
  LOG_WARN(loop.log(), "groups",
           "consumer groups have to wait: {topic} cannot be created: {error}; with fewer than "
           "{brokers} brokers, set "
           "offsets.topic.replication.factor to their number",
           kOffsetsTopic, why, broker_->config().offsets.topic_replication_factor);
}

}  // namespace moldau::broker
