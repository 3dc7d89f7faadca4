// The swarm's feature `links`: a standby mirrors the topics of the swarm's cluster, and one of them
// fails over and back. A mirror is a prefix of its source, and equal to it at the end.
#pragma once

#include <memory>

#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

[[nodiscard]] std::unique_ptr<SwarmFeature> make_links_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
