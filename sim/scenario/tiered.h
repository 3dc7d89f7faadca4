// The scenario `tier`: a cluster whose topics are tiered, while its store and its nodes fail. In
// half of the worlds it then loses every disk, and is restored from the store.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 18> kTierMarks = {
    "leader moved",
    "disk emptied",
    "partition reassigned",
    "uploads fail alone",
    "log start passed the manifest",
    "leader killed at a commit",
    "deposed leader reaches the store",
    "new leader waits for its manifest",
    "upload for a deleted topic",
    "deletion noted in the store",
    "manifest with pages",
    "bucket applies a write late",
    "bucket garbled a range",
    "sync under load succeeds",
    "sync under load fails",
    "restored under load",
    "restored by copies",
    "restored by a take-over",
};

[[nodiscard]] WorldReport run_tier(const WorldOptions& options);

}  // namespace moldau::sim
