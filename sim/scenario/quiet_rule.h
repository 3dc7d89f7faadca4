// The quiet rule asks whether a guard fires without need. Once the faults have ended, on disks that
// are 70 % full, every ISR is whole, retention runs and no client is refused, without a command or
// a restart. It draws nothing from a scenario's chance. Called from outside the loops.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "rt/net.h"
#include "sim/scenario/broker_process.h"

namespace moldau::sim {

// All nodes of one cluster. The brokers come first, with node ids from 1.
using ClusterNodes = std::vector<BrokerProcess*>;

// How the cluster breaks the rule; empty when it keeps it.
[[nodiscard]] std::string broken_quiet_rule(const ClusterNodes& nodes,
                                            std::vector<rt::Endpoint> bootstrap);

// Gives the running node a disk that is 70 % full. Somebody else's files make up for logs that are
// small beside the node's reserve.
void tighten_disk(const BrokerProcess& node);

// So much time passes for these nodes in one step. All other machines only set their wall clocks.
void leap(const ClusterNodes& nodes, base::Duration duration);

}  // namespace moldau::sim
