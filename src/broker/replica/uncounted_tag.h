// A tagged field of our own in ApiVersions. A broker repeats it in its response to say that the
// replicas which a reassignment adds do not stop writes (Registration::uncounted_replicas). Apache
// Kafka and releases up to 0.2.0 do not. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "wire/unknown_tag.h"

namespace moldau::replica {

// Frozen. The field has no content.
inline constexpr std::uint32_t kUncountedTag = 19'839;

[[nodiscard]] inline bool has_uncounted_tag(const wire::UnknownTags& tags) {
  return std::ranges::find(tags, kUncountedTag, &wire::UnknownTag::tag) != tags.end();
}

}  // namespace moldau::replica
