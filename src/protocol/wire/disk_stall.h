// A tagged field of our own in the BrokerHeartbeat request: for how long the broker's slowest disk
// has kept a small synced write waiting. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <cstdint>

#include "wire/duration_tag.h"

namespace moldau::wire {

// Frozen, as is the content.
inline constexpr std::uint32_t kDiskStallTag = 19'806;

[[nodiscard]] inline UnknownTag disk_stall_tag(base::Duration stall) {
  return duration_tag(kDiskStallTag, stall);
}

// Zero when the broker reports none.
[[nodiscard]] inline base::Duration disk_stall_in(const UnknownTags& tags) {
  return duration_in(tags, kDiskStallTag);
}

}  // namespace moldau::wire
