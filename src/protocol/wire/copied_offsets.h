// Tagged fields of our own by which a link tells the offsets that it has copied from those that
// consumers have committed. Kafka passes over them. Pure; any loop.
#pragma once

#include "wire/group_tags.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTags copied_offset_tags(bool copied) {
  return copied ? UnknownTags{{.tag = kCopiedOffsetTag, .bytes = {}}} : UnknownTags();
}

[[nodiscard]] inline bool marks_copied_offsets(const UnknownTags& tags) {
  return has_tag(tags, kCopiedOffsetTag);
}

[[nodiscard]] inline bool asks_offset_origins(const UnknownTags& tags) {
  return has_tag(tags, kOffsetOriginTag);
}

}  // namespace moldau::wire
