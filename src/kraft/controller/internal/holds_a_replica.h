// Checks whether a broker has been drained of its replicas. The function is pure.
#pragma once

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::controller {

// Returns whether any partition has a replica on `broker`. It may scan all partitions.
[[nodiscard]] inline bool holds_a_replica(const metadata::Image& image, base::BrokerId broker) {
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.replicas.contains(broker)) return true;
    }
  }
  return false;
}

}  // namespace moldau::controller
