// Numbers that have a meaning of their own in Kafka's requests. Pure; any loop.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace moldau::wire {

// The last version of Fetch that names topics. Later ones carry topic ids.
inline constexpr std::int16_t kFetchByNameVersion = 12;

// What ListOffsets takes in place of a time, as in ListOffsetsRequest.java (4.4).
inline constexpr base::Timestamp kLatestTimestamp{-1};
inline constexpr base::Timestamp kEarliestTimestamp{-2};
inline constexpr base::Timestamp kMaxTimestamp{-3};
inline constexpr base::Timestamp kEarliestLocalTimestamp{-4};
inline constexpr base::Timestamp kLatestTieredTimestamp{-5};
inline constexpr base::Timestamp kEarliestPendingUploadTimestamp{-6};

}  // namespace moldau::wire
