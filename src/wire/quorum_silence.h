// A tagged field of our own in the BrokerHeartbeat response: how long ago the controller last heard
// from a majority of the voters. Another controller may have led since then. Kafka neither sends
// nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/time.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen, as is the content: milliseconds as a UINT32.
inline constexpr std::uint32_t kQuorumSilenceTag = 19'793;

[[nodiscard]] inline UnknownTag quorum_silence_tag(base::Duration silence) {
  const auto milliseconds =
      std::clamp<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(silence).count(), 0,
                               std::numeric_limits<std::uint32_t>::max());
  std::array<std::byte, sizeof(std::uint32_t)> bytes{};
  base::store_be(bytes.data(), static_cast<std::uint32_t>(milliseconds));
  return {.tag = kQuorumSilenceTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

// Zero when the controller does not tell.
[[nodiscard]] inline base::Duration quorum_silence_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kQuorumSilenceTag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() != sizeof(std::uint32_t)) return {};
  return std::chrono::milliseconds(base::load_be<std::uint32_t>(found->bytes.data()));
}

}  // namespace moldau::wire
