// A tagged field of our own in the BrokerHeartbeat response: how long ago the controller last heard
// from a majority of the voters. Another controller may have led since then. Kafka neither sends
// nor reads it. Pure; any loop.
#pragma once

#include <cstdint>

#include "wire/duration_tag.h"

namespace moldau::wire {

// Frozen, as is the content: milliseconds as a UINT32.
inline constexpr std::uint32_t kQuorumSilenceTag = 19'793;

[[nodiscard]] inline UnknownTag quorum_silence_tag(base::Duration silence) {
  return duration_tag(kQuorumSilenceTag, silence);
}

// Zero when the controller does not tell.
[[nodiscard]] inline base::Duration quorum_silence_in(const UnknownTags& tags) {
  return duration_in(tags, kQuorumSilenceTag);
}

}  // namespace moldau::wire
