// The scenario cluster: three to five nodes under load, to which all that an operator has seen
// happens in a drawn order: nodes are killed, lose power alone or together, stand still, are shut
// down in order, get an empty disk, and lose each other on the network, in both directions or one.
#pragma once

#include "sim/scenario/scenario.h"

namespace moldau::sim {

class ClusterWorld;

// The troubles, for other scenarios that want them all.
[[nodiscard]] bool cluster_script(ClusterWorld& world);
[[nodiscard]] WorldReport run_cluster(const WorldOptions& options);
// The same troubles with a dynamic quorum, which grows from one node. Voters are removed and join
// again, and a voter with an empty disk takes the place of its former self.
[[nodiscard]] WorldReport run_voter_changes(const WorldOptions& options);

}  // namespace moldau::sim
