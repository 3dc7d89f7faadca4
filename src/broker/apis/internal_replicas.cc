#include "apis/internal_replicas.h"

#include <algorithm>
#include <chrono>

#include "apis/broker_services.h"
#include "config/replication_floor.h"
#include "metadata/default_copies.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kStartingBrokersPause = std::chrono::milliseconds(50);

bool expects_brokers(const BrokerServices& broker) {
  return broker.time_serving() < metadata::wait_for_brokers(*broker.image(),
                                                            broker.config().combined(),
                                                            broker.raft().voters().size());
}

}  // namespace

rt::Task<bool> await_starting_brokers(BrokerServices* broker, base::Instant deadline) {
  rt::Loop& loop = broker->loop0();
  while (expects_brokers(*broker)) {
    if (!broker->serving() || loop.now() >= deadline) co_return false;
    co_await rt::sleep_for(loop, kStartingBrokersPause);
  }
  co_return true;
}

rt::Task<bool> await_default_replicas(BrokerServices* broker, base::Instant deadline) {
  if (broker->config().layers.is_set(config::kDefaultReplicasKey)) co_return true;
  co_return co_await await_starting_brokers(broker, deadline);
}

std::optional<std::int16_t> internal_replicas(const BrokerServices& broker, base::Duration waited) {
  const config::BrokerConfig& config = broker.config();
  const ImagePtr image = broker.image();
  const std::int32_t wanted = config.offsets.topic_replication_factor;
  if (const auto timeout = config::internal_topics_wait(config.layers)) {
    if (waited < *timeout) return static_cast<std::int16_t>(wanted);
  } else if (config.layers.is_set(config::kOffsetsReplicasKey) ||
             metadata::has_kafka_node(*image)) {
    return static_cast<std::int16_t>(wanted);
  } else if (expects_brokers(broker)) {
    return std::nullopt;
  }
  return static_cast<std::int16_t>(std::clamp(metadata::brokers_with_room(*image), 1, wanted));
}

}  // namespace moldau::broker
