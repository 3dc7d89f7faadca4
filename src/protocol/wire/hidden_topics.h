// A tagged field of our own in Metadata, so that ACLs do not change a verdict on the cluster. A
// request with it gets only the topics that its principal may not describe, without their names and
// ids. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <cstdint>

#include "wire/admin_tags.h"

namespace moldau::wire {

[[nodiscard]] inline bool asks_for_hidden_topics(const UnknownTags& tags) {
  return has_tag(tags, kHiddenTopicsTag);
}

[[nodiscard]] inline UnknownTag hidden_min_isr_tag(std::uint32_t min_isr) {
  return hidden_topic_body_tag({.min_isr = min_isr});
}

// Zero when the field is missing or malformed.
[[nodiscard]] inline std::uint32_t hidden_min_isr_in(const UnknownTags& tags) {
  return hidden_topic_body_in(tags).value_or(HiddenTopicBody()).min_isr;
}

}  // namespace moldau::wire
