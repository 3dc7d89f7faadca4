// Lookups, forks or both in the swarm: the clients of a TableLoad.
#pragma once

#include <memory>

#include "base/rng.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

[[nodiscard]] std::unique_ptr<SwarmFeature> make_table_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
