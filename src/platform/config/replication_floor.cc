#include "config/replication_floor.h"

#include "config/internal/known_values.h"

namespace moldau::config {

std::int32_t replication_floor(const Layers& layers) {
  return static_cast<std::int32_t>(
      internal::broker_number(layers, kReplicationFloorKey).value_or(1));
}

}  // namespace moldau::config
