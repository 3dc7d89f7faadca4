// The replication throttle of a plan: the same topic and broker configs that
// kafka-reassign-partitions sets, so that either tool can remove what the other has set.
// Source: KIP-73.
#pragma once

#include <cstdint>

#include "client/cluster.h"
#include "cmd/moldau/moves/cluster_placement.h"

namespace moldau::cmd {

// Limits what each broker sends and receives for the new replicas of the plan.
[[nodiscard]] rt::Task<client::ClientResult<void>> set_move_throttle(client::Cluster* cluster,
                                                                     const MovePlan* plan,
                                                                     std::int64_t bytes_per_second);

// Removes the throttle from every topic and every running broker that has one.
[[nodiscard]] rt::Task<client::ClientResult<void>> remove_move_throttle(client::Cluster* cluster);

}  // namespace moldau::cmd
