// A tagged field of our own on a group of OffsetFetch. In the request it has the digest of the
// group's topics in an earlier response, or no content. The response has the digest of the present
// ones, and leaves them out if it is the same. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen.
inline constexpr std::uint32_t kOffsetsDigestTag = 19'890;

[[nodiscard]] inline std::optional<base::SharedBytes> offsets_digest_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kOffsetsDigestTag, &UnknownTag::tag);
  return found == tags.end() ? std::nullopt : std::optional(found->bytes);
}

}  // namespace moldau::wire
