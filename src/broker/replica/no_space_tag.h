// A tagged field of our own in a partition of a follower's Fetch: its disk has no space for
// records. While it is outside the ISR, the leader tells it of deletions and sends no records.
// Pure; any loop.
#pragma once

#include <cstdint>

namespace moldau::replica {

// Frozen. The field has no content.
inline constexpr std::uint32_t kNoSpaceTag = 19'988;

}  // namespace moldau::replica
