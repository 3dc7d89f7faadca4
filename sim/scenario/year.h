// The scenario year: a cluster with default settings is left alone for a year, which passes in
// leaps. Clients come and go, nodes restart, one is down for a weekend, and a clock drifts.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 4> kYearMarks = {
    "follower copies afresh", "clock drifts ahead", "clock drifts behind", "quiet rule kept"};

[[nodiscard]] WorldReport run_year(const WorldOptions& options);

}  // namespace moldau::sim
