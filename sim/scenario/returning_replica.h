// The scenario returning-replica: a replica of a compacted topic is away for longer than
// delete.retention.ms, while keys that it has are deleted. Then it leads, and none may be back.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 3> kReturningReplicaMarks = {
    "segments replaced", "returned replica leads", "needless copy removed"};

[[nodiscard]] WorldReport run_returning_replica(const WorldOptions& options);

}  // namespace moldau::sim
