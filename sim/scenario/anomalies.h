// Scenarios that each do again and again what made a released system of this family lose, repeat or
// hide records. All are a ClusterWorld with a script.
#pragma once

#include "sim/scenario/scenario.h"

namespace moldau::sim {

// A leader is cut off from its followers, and its clients still reach it.
[[nodiscard]] WorldReport run_isolated_leader(const WorldOptions& options);
// The ISR shrinks to the leader, which then dies and comes back without its records.
[[nodiscard]] WorldReport run_last_replica(const WorldOptions& options);
// A leader dies or stands still before its responses arrive: the next one gets the batches again.
[[nodiscard]] WorldReport run_retried_batch(const WorldOptions& options);
// Leaders die with records that no follower has, one soon after the other, and come back.
[[nodiscard]] WorldReport run_diverged_log(const WorldOptions& options);
// Partitions are reassigned, and reassignments cancelled, while nodes are killed.
[[nodiscard]] WorldReport run_moving_replicas(const WorldOptions& options);
// Partitions are reassigned away from leaders that have produce requests waiting.
[[nodiscard]] WorldReport run_moved_leader(const WorldOptions& options);
// All nodes lose power at the same instant.
[[nodiscard]] WorldReport run_power_loss(const WorldOptions& options);
// The disk of one node damages a segment, and that node comes to lead.
[[nodiscard]] WorldReport run_damaged_replica(const WorldOptions& options);
// The disk of one node damages its metadata snapshot.
[[nodiscard]] WorldReport run_damaged_snapshot(const WorldOptions& options);
// The disk of one node gets full, and the others go on without it.
[[nodiscard]] WorldReport run_full_replica(const WorldOptions& options);

}  // namespace moldau::sim
