// The scenario `eras`: a second cluster starts on a copy of the disks, a whole cluster goes back,
// and the store goes back, in a drawn order. era_ledger.h has the rules.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 16> kEraMarks = {
    "copy beside the original",
    "copy after the original",
    "cluster goes back",
    "store goes back",
    "take-over from a running owner",
    "tiered mirror",
    "only everyday faults",
    "transactions whole after a take-over",
    "leader begins from the store",
    "range given up as a finding advises",
    "restored from the rescue folder",
    "restored from an earlier life",
    "drill beside a running owner",
    "partitions added as a finding advises",
    "topic tiered as a finding advises",
    "group named that skips records",
};

[[nodiscard]] WorldReport run_eras(const WorldOptions& options);

}  // namespace moldau::sim
