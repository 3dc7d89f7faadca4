// A tagged field of our own in a topic of CreateTopics: the id of the topic that it is a fork of.
// Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.h"
#include "base/uuid.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen, as is the content: the id as text.
inline constexpr std::uint32_t kForkSourceTag = 19'846;

[[nodiscard]] inline UnknownTag fork_source_tag(const base::TopicId& source) {
  return {.tag = kForkSourceTag, .bytes = base::SharedBytes::copy_of(source.to_string())};
}

// Zero when there is none.
[[nodiscard]] inline base::TopicId fork_source_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kForkSourceTag, &UnknownTag::tag);
  if (found == tags.end()) return {};
  return base::TopicId(base::Uuid::parse(found->bytes.text()).value_or(base::kZeroUuid));
}

}  // namespace moldau::wire
