#include "metadata/default_copies.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/replication_floor.h"
#include "metadata/node_kind.h"

namespace moldau::metadata {
namespace {

// Below the 30 s after which clients give up a request.
constexpr base::Duration kWaitForVoter = std::chrono::seconds(20);
// For brokers that may not exist, so that a cluster with one broker is soon ready.
constexpr base::Duration kWaitForUnknownBroker = std::chrono::seconds(3);

}  // namespace

bool has_kafka_node(const Image& image) {
  for (const auto& [id, broker] : image.brokers()) {
    if (runs_kafka(broker.features)) return true;
  }
  for (const auto& [id, controller] : image.controllers()) {
    if (runs_kafka(controller.features)) return true;
  }
  return false;
}

std::int32_t brokers_with_room(const Image& image, const config::Residency& rule) {
  std::int32_t brokers = 0;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.has_uncordoned_dirs() && rule.allows(config::region_of_rack(broker.rack))) ++brokers;
  }
  return brokers;
}

std::int32_t replicas_as_far_as_brokers(const Image& image, const config::Residency& rule) {
  return std::clamp(brokers_with_room(image, rule), 1, config::kSafeReplicas);
}

bool has_min_isr_by_replicas(const Image& image) {
  return image.elr_enabled() &&
         !image.configs(ResourceType::kBroker, "").contains(config::kMinIsrKey);
}

base::Duration wait_for_brokers(const Image& image, bool combined, std::size_t voters) {
  const std::size_t brokers = image.brokers().size();
  if (std::cmp_greater_equal(brokers, config::kSafeReplicas) || has_kafka_node(image)) return {};
  if (!combined) return kWaitForUnknownBroker;
  if (brokers >= voters) return {};
  // A voter that runs and has no broker yet is probably only a controller.
  return image.controllers().size() < voters ? kWaitForVoter : kWaitForUnknownBroker;
}

}  // namespace moldau::metadata
