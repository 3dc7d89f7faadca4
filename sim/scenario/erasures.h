// The scenario `erasure`: keys are erased from a compacted topic while nodes and the store fail.
// After each erasure that calls itself done, no disk and no object may have a value of the key.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 6> kErasureMarks = {
    "key erased",           "key erased from the store", "erasure unfinished",
    "crash during erasure", "partition reassigned",      "a fork has the value",
};

[[nodiscard]] WorldReport run_erasure(const WorldOptions& options);

}  // namespace moldau::sim
