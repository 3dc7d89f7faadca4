// Share groups in the swarm: a QueueLoad, and one more group for the topic that the other feature
// writes. Between the rounds an unclean election truncates a partition of the queue.
#pragma once

#include <memory>

#include "base/rng.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

[[nodiscard]] std::unique_ptr<SwarmFeature> make_queue_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
