// The swarm's feature `links`: a standby mirrors the topics of the swarm's cluster, and one of them
// fails over and back. A mirror is a prefix of its source, and equal to it at the end.
#pragma once

#include <memory>
#include <string_view>

#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

inline constexpr std::string_view kTailCutMark = "divergent tail cut";
// The tail had reached the store, and after the cut its offsets were read from the store.
inline constexpr std::string_view kStoredTailCutMark = "divergent tail cut in the store";

[[nodiscard]] std::unique_ptr<SwarmFeature> make_links_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
