// Finds tagged fields of our own. schema/own/tags declares them, and wire/SUBJECT_tags.h has their
// numbers and codecs. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

[[nodiscard]] inline bool has_tag(const UnknownTags& tags, std::uint32_t tag) {
  return std::ranges::find(tags, tag, &UnknownTag::tag) != tags.end();
}

// Empty when the field is absent.
[[nodiscard]] inline base::SharedBytes tag_content(const UnknownTags& tags, std::uint32_t tag) {
  const auto found = std::ranges::find(tags, tag, &UnknownTag::tag);
  return found == tags.end() ? base::SharedBytes() : found->bytes;
}

}  // namespace moldau::wire
