// Plans which replicas go to which brokers, for the controller and for the commands alike.
// Running moves count as done. Pure, and the same input gives the same plan. README.md has the
// cost that each step lowers, and the invariants.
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

// Replicas that a broker receives at once. Evenness may use half of these places, and tiered
// partitions half of each kind.
inline constexpr int kIncomingMax = 20;
// Replica lists that one round only reorders.
inline constexpr int kReordersMax = 1000;
// Relief and evenness stay so many points below the limit, so that the next write undoes neither.
inline constexpr int kDiskMarginPercent = 5;

// The five goals in their order, and then what only an operator asks for.
enum class Reason : std::uint8_t { kDead, kRack, kDisk, kReplicas, kLeaders, kDrain, kFactor };
// "dead", "rack", "disk", "replicas", "leaders", "drain" or "factor": a metric's label (frozen).
[[nodiscard]] std::string_view to_string(Reason reason);

struct PartitionMove {
  base::TopicPartition id;
  BrokerIds from;
  BrokerIds to;
  std::int64_t bytes = 0;             // of one replica
  Reason reason = Reason::kReplicas;  // of its first step

  // The brokers that must copy the partition. None when only the order changes.
  [[nodiscard]] BrokerIds added() const;
  [[nodiscard]] std::int64_t bytes_to_copy() const { return bytes * std::ssize(added()); }
};

using MovePlan = std::vector<PartitionMove>;  // sorted by partition

// A running move whose target is dead (kDead) or full (kDisk), and which can be undone cleanly.
struct Cancel {
  base::TopicPartition id;
  base::BrokerId target;
  Reason reason = Reason::kDead;
};

// Why a goal stays unmet. Partitions with the same cause share one obstacle.
struct Obstacle {
  Reason goal = Reason::kDead;
  bool passes = false;  // it ends without an operator
  std::string what;
  std::string fix;

  // Whether it is a case for the finding balance-blocked.
  [[nodiscard]] bool blocks() const { return !passes && goal <= Reason::kDisk; }
};

struct Settings {
  // Nobody reads the plan first, so it copies only from partitions that can commit, waits out
  // restarts and outages, moves followers first, tolerates 10 % in totals, and cancels moves.
  bool automatic = false;
  bool one_round = false;  // only what may begin at once, by kIncomingMax and kReordersMax
  bool regions = false;    // spreads every topic over regions, also one that needs only one
  int disk_percent = 80;
  base::Duration dead_after = base::Duration::max();
  base::Duration target_after{};  // how long a broker is active before it gets replicas
};

struct Plan {
  MovePlan moves;  // none of a partition that is moving
  std::vector<Cancel> cancels{};
  std::vector<Obstacle> obstacles{};  // ordered by goal; at most one for each goal and cause
};

[[nodiscard]] Plan plan_rebalance(const Placement& placement, const Settings& settings = {});

// The plans below keep the racks and regions that a topic needs, or fail. They prefer disks with
// room, and may give a running move a new target.

// Moves every replica off these brokers, and no other replica.
[[nodiscard]] std::expected<MovePlan, std::string> plan_drain(
    const Placement& placement, const std::set<base::BrokerId>& leaving,
    const Settings& settings = {});

// Adds or removes replicas of these topics. The current leader always stays, and replicas that are
// out of sync go first.
[[nodiscard]] std::expected<MovePlan, std::string> plan_replication_factor(
    const Placement& placement, const std::set<base::TopicName>& topics, std::size_t factor,
    const Settings& settings = {});

// Adds replicas to every partition that has fewer than `factor`, or fewer than the brokers of its
// regions where those are not so many. It removes none.
[[nodiscard]] std::expected<MovePlan, std::string> plan_at_least(const Placement& placement,
                                                                 std::size_t factor,
                                                                 const Settings& settings = {});

}  // namespace moldau::balance
