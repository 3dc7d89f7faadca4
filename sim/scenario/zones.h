// The scenario zones: one cluster over three sites, whose commits need two of them. A site is a
// rack in some worlds, and a region in the others.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr auto kZonesMarks = std::to_array<std::string_view>({
    "commit under a rule of sites",
    "eligible replica outlives a site",
    "minimum lowered with a site away",
    "leader misses a raised minimum",
    "move waits for a site",
    "cancel refused",
    "reassignment cancelled",
    "controller killed amid a move",
    "source killed amid a move",
    "target killed amid a move",
    "site destroyed amid a move",
    "balancing began a move",
    "needless copy removed",
    "replicas spread over all sites",
    "dead broker returns without its strays",
    "new broker takes over a site",
});

[[nodiscard]] WorldReport run_zones(const WorldOptions& options);

}  // namespace moldau::sim
