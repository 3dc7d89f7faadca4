// The RemoteStorage of a loop, and how the parts of tiered storage find what is behind the core's
// interfaces. Each function is called on the loop of its argument.
#pragma once

#include <memory>

#include "replication/replica_manager.h"
#include "tier_host/tiered_partitions.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<RemoteStorage> make_loop_tier(ReplicaManager& replicas);

// Made at the first call, when storage is open.
[[nodiscard]] TieredPartitions& tiered_partitions_of(const ReplicaManager& replicas);
// Null while this broker's tier is off, and before the features have started.
[[nodiscard]] tiering::Tier* find_tier(const ReplicaManager& replicas);
// Null unless the topic is tiered, and the log is open.
[[nodiscard]] tiering::TieredLog* find_tiered_log(const Partition& partition);

}  // namespace moldau::broker
