// Tiered storage in the swarm: the topics of the swarm and of the other feature are tiered, the
// store fails beside the nodes, and a broker returns on disks that are older than the store.
#pragma once

#include <memory>

#include "base/rng.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

[[nodiscard]] std::unique_ptr<SwarmFeature> make_tier_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
