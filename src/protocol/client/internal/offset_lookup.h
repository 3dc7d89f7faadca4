// How consumers and tools ask a broker for the ends of a partition.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace moldau::client::internal {

inline constexpr base::Timestamp kLatestTimestamp{-1};
inline constexpr base::Timestamp kEarliestTimestamp{-2};
// From ListOffsets 10 on the request carries a timeout that only remote tiers need.
inline constexpr std::int16_t kListOffsetsVersionMax = 9;

}  // namespace moldau::client::internal
