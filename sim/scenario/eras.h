// The scenario `eras`: a second cluster starts on a copy of the disks, a whole cluster goes back,
// and the store goes back, in a drawn order. era_ledger.h and era_rules.h have the rules.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 17> kEraMarks = {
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
    "drill beside a running owner",
    "take-over refused",
    "take-over by a copy that lacks only steps",
    "older disks replaced by a restore",
    "restore refused until its loss is accepted",
    "restored job repeats its work",
    "removal spares a held topic",
};

[[nodiscard]] WorldReport run_eras(const WorldOptions& options);

}  // namespace moldau::sim
