// Reads from a running cluster what the planner of partition reassignments needs.
#pragma once

#include <map>
#include <string>

#include "cmd/moldau/moves/cluster_placement.h"

namespace moldau::cmd {

struct PlanInput {
  // Includes internal topics, and brokers that are down but registered or named as a replica.
  Placement placement;
  balance::Settings settings;
  bool has_disk_limit = false;  // balancing is on, or moldau.balance.disk.percent is set
  bool repairing = false;       // balancing is off, and the controller rebuilds or adds replicas

  // Whether the controller begins moves of its own at present.
  [[nodiscard]] bool balancing() const { return settings.automatic || repairing; }
};

// Reads the cluster's replica placement and balancing settings. A setting that the user may not
// read counts as its default. The controller still refuses a move that breaks a rule.
[[nodiscard]] rt::Task<client::ClientResult<PlanInput>> read_plan_input(client::Cluster* cluster);

// Describes what each running reassignment waits for, such as "broker 4 to catch up".
[[nodiscard]] std::map<base::TopicPartition, std::string> awaited_by_moves(
    const Placement& placement);

}  // namespace moldau::cmd
