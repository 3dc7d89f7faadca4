// A tagged field of our own, without content, in a Fetch that names no partition. In the request it
// asks the receiving broker to send such a Fetch back, without the field. In the response it says
// that the broker will try. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen.
inline constexpr std::uint32_t kFollowerProbeTag = 19'810;

[[nodiscard]] inline UnknownTag follower_probe_tag() {
  return {.tag = kFollowerProbeTag, .bytes = {}};
}

[[nodiscard]] inline bool has_follower_probe_tag(const UnknownTags& tags) {
  return std::ranges::find(tags, kFollowerProbeTag, &UnknownTag::tag) != tags.end();
}

}  // namespace moldau::wire
