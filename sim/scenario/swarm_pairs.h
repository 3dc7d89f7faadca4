// The features that a world of the swarm can run: their names, and which of them a seed gets.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

// Of "tier,queue", in any order, or of one name. "none" gives no pair. The error lists the names.
[[nodiscard]] std::expected<std::optional<FeaturePair>, std::string> parse_pair(
    std::string_view text);
[[nodiscard]] std::string to_text(const FeaturePair& pair);

// Each third seed has no features. The first of the others take the pairs that have required marks
// in turn, and the rest draw any pair.
[[nodiscard]] std::optional<FeaturePair> pair_of_seed(std::uint64_t seed);

// In the order of Feature.
[[nodiscard]] std::vector<std::unique_ptr<SwarmFeature>> make_features(FeaturePair& pair,
                                                                       base::Rng rng);

}  // namespace moldau::sim
