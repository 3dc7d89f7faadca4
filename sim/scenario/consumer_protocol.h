// The scenario consumer-protocol: one world per seed with a broker or a cluster, and two groups.
// The members of one speak the consumer protocol. Each process in the other draws its protocol, so
// that group changes back and forth. Members crash, leave, stand still and are slow to give
// partitions up, while brokers crash, stand still and lose each other. No partition may ever have
// two owners. When the faults stop each has to get one, evenly, and be committed; then once more
// after a crash.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::uint64_t kOwnedCommitsMin = 100;
inline constexpr std::array<std::string_view, 6> kConsumerProtocolMarks = {
    "member fenced",
    "instance id not yet released",
    "partitions kept while others are given up",
    "both protocols in one group",
    "group changed to the consumer protocol",
    "group changed to the classic protocol",
};

[[nodiscard]] WorldReport run_consumer_protocol(const WorldOptions& options);

}  // namespace moldau::sim
