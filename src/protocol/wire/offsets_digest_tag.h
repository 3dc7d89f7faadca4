// A tagged field of our own on a group of OffsetFetch. In the request it has the digest of the
// group's topics in an earlier response, or no content. The response has the digest of the present
// ones, and leaves them out if it is the same. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "wire/group_tags.h"

namespace moldau::wire {

[[nodiscard]] inline std::optional<base::SharedBytes> offsets_digest_in(const UnknownTags& tags) {
  if (!has_tag(tags, kOffsetsDigestTag)) return std::nullopt;
  return tag_content(tags, kOffsetsDigestTag);
}

}  // namespace moldau::wire
