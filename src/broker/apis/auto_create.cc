#include "apis/auto_create.h"

#include <optional>
#include <utility>

#include "apis/admin/config_resources.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/forward.h"
#include "apis/internal_replicas.h"
#include "config/replication_floor.h"
#include "rt/call.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/envelope_response.h"
#include "wire/frame.h"

namespace moldau::broker {
namespace {

using Failed = std::map<base::TopicName, wire::ErrorCode>;

// Below the client's own request timeout, so that it gets an answer.
constexpr base::Milliseconds32 kAutoCreateTimeout{10'000};
// The request that needs the topic waits so long, and its client then asks again.
constexpr base::Duration kStartingBrokersWait = std::chrono::seconds(4);

constexpr std::int16_t kVersion = wire::CreateTopicsRequest::kStableVersion;

// Nothing when no controller has answered.
rt::Task<std::optional<wire::CreateTopicsResponse>> ask(BrokerServices& broker,
                                                        wire::EnvelopeRequest envelope,
                                                        bool default_replicas) {
  const base::Instant deadline = broker.loop0().now() + kStartingBrokersWait;
  if (default_replicas && !co_await await_default_replicas(&broker, deadline))
    co_return std::nullopt;
  const auto answer =
      co_await broker.controller_channel().call<wire::EnvelopeResponse>(std::move(envelope));
  if (!answer || answer->error_code != wire::ErrorCode::kNone || !answer->response_data) {
    co_return std::nullopt;
  }
  wire::Reader in(*answer->response_data);
  wire::CreateTopicsResponse created;
  if (!wire::decode_response_header(wire::ApiKey::kCreateTopics, kVersion, in) ||
      !decode(created, kVersion, in)) {
    co_return std::nullopt;
  }
  co_await catch_up(&broker);
  co_return created;
}

// What the client is told: what passes by itself is "not yet", and it asks again.
wire::ErrorCode told(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  if (error == kNotController || error == kRequestTimedOut) return kLeaderNotAvailable;
  // As in Kafka, whose clients know the other error from admin requests only.
  if (error == kThrottlingQuotaExceeded) return kUnknownTopicOrPartition;
  return error;
}

}  // namespace

rt::Task<std::map<base::TopicName, TopicNotCreated>> create_topics_as_caller(
    ApiContext* shard, RequestContext context,
    std::vector<wire::CreateTopicsRequest::CreatableTopic> topics) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kAutoCreateTimeout;
  request.topics = std::move(topics);
  const auto frame =
      wire::request_frame(request, kVersion, context.correlation_id, context.client_id);
  std::optional<wire::CreateTopicsResponse> created;
  if (frame) {
    auto envelope = envelope_of(context, frame->flatten().slice(sizeof(std::int32_t)));
    created =
        co_await rt::call(shard->loop(), shard->broker().loop0(),
                          ask(shard->broker(), std::move(envelope), has_default_replicas(request)));
  }
  std::map<base::TopicName, TopicNotCreated> failed;
  if (!created) {
    for (const auto& topic : request.topics) {
      failed[topic.name] = {wire::ErrorCode::kRequestTimedOut,
                            "No controller has responded, or brokers are still starting."};
    }
    co_return failed;
  }
  for (const auto& topic : created->topics) {
    const wire::ErrorCode code = topic.error_code;
    if (code == wire::ErrorCode::kNone || code == wire::ErrorCode::kTopicAlreadyExists) continue;
    failed[topic.name] = {code, topic.error_message.value_or(wire::to_string(code))};
  }
  co_return failed;
}

rt::Task<Failed> auto_create_topics(ApiContext& shard, RequestContext context,
                                    std::set<base::TopicName> names) {
  std::vector<wire::CreateTopicsRequest::CreatableTopic> topics;
  const config::BrokerConfig& config = shard.broker().config();
  // The controller applies the floor only where the request has no number.
  const bool below_floor = config.topics.replication_factor <
                           config::replication_floor(layers_of(shard, *shard.image()));
  for (const base::TopicName& name : names) {
    auto& topic = topics.emplace_back();
    topic.name = name;
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    if (config.layers.is_set("num.partitions")) topic.num_partitions = config.topics.partitions;
    if (config.layers.is_set("default.replication.factor") && !below_floor) {
      topic.replication_factor = static_cast<std::int16_t>(config.topics.replication_factor);
    }
  }
  Failed failed;
  for (const auto& [name, why] :
       co_await create_topics_as_caller(&shard, std::move(context), std::move(topics))) {
    failed.emplace(name, told(why.code));
  }
  co_return failed;
}

rt::Task<base::BrokerId> active_controller(BrokerServices& broker) {
  co_return broker.raft().leader_and_epoch().leader.value_or(base::kNoBroker);
}

}  // namespace moldau::broker
