// Whether a broker has been drained. Pure.
#pragma once

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::controller {

// It may walk through all partitions.
[[nodiscard]] inline bool holds_a_replica(const metadata::Image& image, base::BrokerId broker) {
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.replicas.contains(broker)) return true;
    }
  }
  return false;
}

}  // namespace moldau::controller
