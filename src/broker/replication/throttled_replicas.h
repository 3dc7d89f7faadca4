// Reads the topic settings leader.replication.throttled.replicas and
// follower.replication.throttled.replicas. Pure; any loop.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/ids.h"

namespace moldau::broker {

// Reports whether the list has the entry `*` or `partition:broker`.
[[nodiscard]] inline bool names_replica(const std::vector<std::string>& throttled,
                                        base::PartitionIndex partition, base::BrokerId broker) {
  if (throttled.empty()) return false;
  const std::string own = std::to_string(partition.value()) + ":" + std::to_string(broker.value());
  return std::ranges::any_of(throttled, [&](const auto& one) { return one == "*" || one == own; });
}

}  // namespace moldau::broker
