// Writes and finds tagged fields of our own. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/assert.h"
#include "wire/reader.h"
#include "wire/unknown_tag.h"
#include "wire/writer.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTag finish_tag(std::uint32_t tag, Writer& content) {
  auto bytes = content.finish();
  ASSERT(bytes.has_value());
  return {.tag = tag, .bytes = bytes->flatten()};
}

[[nodiscard]] inline bool has_tag(const UnknownTags& tags, std::uint32_t tag) {
  return std::ranges::find(tags, tag, &UnknownTag::tag) != tags.end();
}

// Empty when the field is absent.
[[nodiscard]] inline base::SharedBytes tag_content(const UnknownTags& tags, std::uint32_t tag) {
  const auto found = std::ranges::find(tags, tag, &UnknownTag::tag);
  return found == tags.end() ? base::SharedBytes() : found->bytes;
}

}  // namespace moldau::wire
