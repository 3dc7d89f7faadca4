// A partition with fewer replicas than min.insync.replicas takes writes while all are in sync. If
// the replicas that a reassignment adds counted, they would stop writes until they have caught up.
// Pure; any loop.
#pragma once

#include <cstdint>

#include "metadata/image.h"

namespace moldau::broker {

// Returns how many replicas do not raise the effective min.insync.replicas. Controllers count all
// replicas, and rely on no record being committed without a replica of the ELR. So the result is 0
// while the ELR has a member. With Minimum::by_replicas, a partition of two replicas goes on
// committing on one while the other is replaced.
[[nodiscard]] inline std::int32_t uncounted_replicas(const metadata::Partition& partition,
                                                     bool by_replicas = false) {
  if (!partition.eligible_leader_replicas.empty()) return 0;
  std::int32_t adding = 0;
  for (const base::BrokerId id : partition.replicas) {
    if (partition.adding_replicas.contains(id)) {
      ++adding;
    } else if (!by_replicas && !partition.isr.contains(id)) {
      return 0;
    }
  }
  return adding;
}

}  // namespace moldau::broker
