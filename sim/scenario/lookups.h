// The scenario lookups: the clients of a TableLoad, in a cluster with all troubles of `cluster`.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 8> kLookupMarks = {
    "leader moved",     "follower truncated", "key runs loaded", "key runs merged",
    "key runs rebuilt", "fork adopted",       "fork verified",   "removed past told",
};

[[nodiscard]] WorldReport run_lookups(const WorldOptions& options);

}  // namespace moldau::sim
