// A tagged field of our own in a topic of CreateTopics. For a fork (a new topic that begins with
// another topic's records), it holds the id of that other topic. Pure; any loop.
#pragma once

#include "base/ids.h"
#include "base/uuid.h"
#include "wire/admin_tags.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTag fork_source_tag(const base::TopicId& source) {
  return {.tag = kForkSourceTag, .bytes = base::SharedBytes::copy_of(source.to_string())};
}

// Returns the id of the topic that is being forked; zero if the field is missing or malformed.
[[nodiscard]] inline base::TopicId fork_source_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kForkSourceTag);
  return base::TopicId(base::Uuid::parse(content.text()).value_or(base::kZeroUuid));
}

}  // namespace moldau::wire
