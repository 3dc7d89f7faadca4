// A tagged field of our own in Metadata. A request with it gets only the topics that its principal
// may not describe, without their names and ids. A tool that judges the whole cluster, such as
// whether it could lose a rack, thus reaches the same result whatever the ACLs hide from it. Kafka
// neither sends nor reads the field. Pure; any loop.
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

// Returns the min.insync.replicas of a topic that the principal may not describe; zero if the field
// is missing or malformed.
[[nodiscard]] inline std::uint32_t hidden_min_isr_in(const UnknownTags& tags) {
  return hidden_topic_body_in(tags).value_or(HiddenTopicBody()).min_isr;
}

}  // namespace moldau::wire
