#include "config/replication_floor.h"

#include "config/internal/known_values.h"

namespace moldau::config {

std::int32_t replication_floor(const Layers& layers) {
  return static_cast<std::int32_t>(
      internal::broker_number(layers, kReplicationFloorKey).value_or(1));
}

std::optional<base::Duration> internal_topics_wait(const Layers& layers) {
  const std::int64_t wait = internal::broker_number(layers, kInternalTopicsWaitKey).value_or(-1);
  if (wait < 0) return std::nullopt;
  return std::chrono::milliseconds(wait);
}

}  // namespace moldau::config
