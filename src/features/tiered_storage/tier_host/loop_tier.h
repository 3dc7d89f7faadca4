// Creates the RemoteStorage of an event loop, and gives the code of tiered storage access to its
// own classes (TieredPartitions, Tier, TieredLog), which the broker knows only through interfaces.
// Call each function on the loop that owns its argument.
#pragma once

#include <memory>

#include "replication/replica_manager.h"
#include "tier_host/tiered_partitions.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<RemoteStorage> make_loop_tier(ReplicaManager& replicas);

// Returns the loop's TieredPartitions. The first call creates it, and needs storage to be open.
[[nodiscard]] TieredPartitions& tiered_partitions_of(const ReplicaManager& replicas);
// Returns null while tiered storage is off on this broker, and before the features have started.
[[nodiscard]] tiering::Tier* find_tier(const ReplicaManager& replicas);
// Returns the partition's TieredLog, or null unless the topic is tiered and its log is open.
[[nodiscard]] tiering::TieredLog* find_tiered_log(const Partition& partition);

}  // namespace moldau::broker
