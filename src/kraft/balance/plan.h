// Plans partition reassignments ("moves"), for the controller and for the commands alike. Moves
// that are running count as completed. The functions are pure, and the same input gives the same
// plan. README.md describes the cost that each step of a plan lowers, and the invariants.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "balance/placement.h"

namespace moldau::balance {

// A broker receives at most this many replicas at once. Moves that only even out replica counts may
// use half of this limit. Moves of tiered partitions may use half of the limit that applies.
inline constexpr int kIncomingMax = 20;
// One round of balancing changes the order of at most this many replica lists without moving data.
inline constexpr int kReordersMax = 1000;

// Why a replica moves. The first five are the goals of a rebalance, by priority: replace dead
// replicas, spread over racks, relieve full disks, even out replicas and their bytes, and even out
// leaders. The last two are draining a broker, and changing a replication factor.
enum class Reason : std::uint8_t { kDead, kRack, kDisk, kReplicas, kLeaders, kDrain, kFactor };
// Returns "dead", "rack", "disk", "replicas", "leaders", "drain" or "factor". The texts are metric
// labels, and are frozen.
[[nodiscard]] std::string_view to_string(Reason reason);

struct PartitionMove {
  base::TopicPartition id;
  BrokerIds from;
  BrokerIds to;
  std::int64_t bytes = 0;             // The size of one replica.
  Reason reason = Reason::kReplicas;  // The reason for the move's first step.

  // Returns the brokers that must copy the partition; none if only the replica order changes.
  [[nodiscard]] BrokerIds added() const;
  [[nodiscard]] std::int64_t bytes_to_copy() const { return bytes * std::ssize(added()); }
};

using MovePlan = std::vector<PartitionMove>;  // The moves are sorted by partition.

// A running reassignment to cancel, because its target broker is dead (kDead) or full (kDisk). It
// is listed only if it can be undone cleanly.
struct Cancel {
  base::TopicPartition id;
  base::BrokerId target;
  Reason reason = Reason::kDead;
};

// Says why a goal of the rebalance cannot be met. Partitions with the same cause share one
// obstacle.
struct Obstacle {
  Reason goal = Reason::kDead;
  bool passes = false;  // True if the obstacle goes away without an operator.
  std::string what;
  std::string fix;

  // Returns whether the obstacle is reported to the operator as balance-blocked.
  [[nodiscard]] bool blocks() const { return !passes && goal <= Reason::kDisk; }
};

struct Settings {
  // True if no operator reviews the plan before it runs. The plan then copies only partitions whose
  // ISR meets the topic's minimum, waits for the end of broker restarts and outages, and moves
  // followers before leaders. It also tolerates an imbalance of 10 % in the brokers' total counts,
  // and cancels running moves that are stuck.
  bool automatic = false;
  // True to plan only the moves that may start at once, within kIncomingMax and kReordersMax.
  bool one_round = false;
  // True to spread replicas over regions even where the cluster then could no longer lose a rack.
  // That prepares a rule on regions, which makes the racks safe again.
  bool regions = false;
  int disk_percent = 80;
  base::Duration dead_after = base::Duration::max();
  // How long a broker must have been active before it gets replicas.
  base::Duration target_after{};
  // True to plan only what restores copies: the goal `dead`, and TopicRules::grows_to.
  bool repairs_only = false;
};

struct Plan {
  MovePlan moves;  // No move is for a partition that is being reassigned.
  std::vector<Cancel> cancels{};
  // The obstacles are ordered by goal, with at most one for each goal and cause.
  std::vector<Obstacle> obstacles{};
};

[[nodiscard]] Plan plan_rebalance(const Placement& placement, const Settings& settings = {});

// The plans below keep the racks and regions that a topic needs, or fail. They prefer disks with
// room, and may give a running move a new target.

// Plans to move every replica off the brokers in `leaving`, and no other replica.
[[nodiscard]] std::expected<MovePlan, std::string> plan_drain(
    const Placement& placement, const std::set<base::BrokerId>& leaving,
    const Settings& settings = {});

// Plans to add or remove replicas until these topics have the replication factor `factor`. The
// current leader always stays, and out-of-sync replicas are removed first.
[[nodiscard]] std::expected<MovePlan, std::string> plan_replication_factor(
    const Placement& placement, const std::set<base::TopicName>& topics, std::size_t factor,
    const Settings& settings = {});

// Plans to add replicas until every partition has `factor` of them, or one on each broker of its
// allowed regions if those are fewer. It removes no replica.
[[nodiscard]] std::expected<MovePlan, std::string> plan_at_least(const Placement& placement,
                                                                 std::size_t factor,
                                                                 const Settings& settings = {});

}  // namespace moldau::balance
