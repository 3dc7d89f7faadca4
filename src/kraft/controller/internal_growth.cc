#include "controller/internal_growth.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "config/replication_floor.h"
#include "config/share_settings.h"
#include "metadata/reserved_topics.h"

namespace moldau::controller {
namespace {

constexpr std::string_view kOffsetsReplicas = "moldau.offsets.topic.replication.factor";
constexpr std::string_view kTransactionsReplicas =
    "moldau.transaction.state.log.replication.factor";
constexpr std::string_view kTransactionsMinIsr = "moldau.transaction.state.log.min.isr";
constexpr std::string_view kSharesReplicas =
    "moldau.share.coordinator.state.topic.replication.factor";
constexpr std::string_view kSharesMinIsr = "moldau.share.coordinator.state.topic.min.isr";

std::int32_t lowest_announced(const metadata::Image& image, std::string_view name) {
  std::int32_t lowest = image.brokers().empty() ? 1 : std::numeric_limits<std::int32_t>::max();
  for (const auto& [id, broker] : image.brokers()) {
    const auto found = broker.features.find(name);
    lowest = std::min<std::int32_t>(lowest, found == broker.features.end() ? 1 : found->second.max);
  }
  return lowest;
}

}  // namespace

void announce_internal_topics(const config::BrokerConfig& config,
                              wire::BrokerRegistrationRequest& request) {
  const config::ShareCoordinatorSettings shares = config::resolve_share_coordinator(config.layers);
  const std::int32_t offsets = config.offsets.topic_replication_factor;
  const bool shares_have_own =
      config.layers.is_set("share.coordinator.state.topic.replication.factor");
  for (const auto& [name, value] :
       {std::pair(kOffsetsReplicas, offsets),
        std::pair(kTransactionsReplicas, config.transactions.topic_replication_factor),
        std::pair(kTransactionsMinIsr, config.transactions.topic_min_isr),
        std::pair(kSharesReplicas, shares_have_own ? shares.topic_replication_factor : offsets),
        std::pair(kSharesMinIsr, shares.topic_min_isr)}) {
    if (value <= 1) continue;
    auto& feature = request.features.emplace_back();
    feature.name = name;
    feature.max_supported_version = static_cast<std::int16_t>(
        std::min<std::int32_t>(value, std::numeric_limits<std::int16_t>::max()));
  }
}

InternalGrowth internal_growth(const metadata::Image& image, std::string_view topic) {
  if (metadata::find_reserved(image, topic) == nullptr) return {};
  if (topic == metadata::kSchemasTopic) return {.replicas = config::kSafeReplicas};
  if (topic == "__transaction_state") {
    return {lowest_announced(image, kTransactionsReplicas),
            lowest_announced(image, kTransactionsMinIsr)};
  }
  if (topic == "__share_group_state") {
    return {lowest_announced(image, kSharesReplicas), lowest_announced(image, kSharesMinIsr)};
  }
  return {.replicas = lowest_announced(image, kOffsetsReplicas)};
}

}  // namespace moldau::controller
