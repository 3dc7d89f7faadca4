#include "apis/internal_replicas.h"

#include <algorithm>

#include "config/replication_floor.h"

namespace moldau::broker {

std::int16_t internal_replicas(std::int32_t wanted, base::Duration waited,
                               const config::Layers& layers, const metadata::Image& image) {
  const auto patience = config::internal_topics_wait(layers);
  if (!patience || waited < *patience) return static_cast<std::int16_t>(wanted);
  // Fenced ones count: the controller gives them replicas too.
  std::int32_t brokers = 0;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.has_uncordoned_dirs()) ++brokers;
  }
  return static_cast<std::int16_t>(std::clamp(brokers, 1, wanted));
}

}  // namespace moldau::broker
