// What the controller may not do to a linked topic. Each function is a TopicRule.
#pragma once

#include <optional>

#include "metadata/topic_rule.h"

namespace moldau::links {

// A client may not change what links keep among a topic's settings.
[[nodiscard]] std::optional<metadata::TopicError> check_link_keys(
    const metadata::TopicProposal& change);
// Compaction stays on, or off, while regions merge the topic.
[[nodiscard]] std::optional<metadata::TopicError> check_merge_kind(
    const metadata::TopicProposal& change);
// A client may neither set a residency rule that a link's copy breaks, nor widen one beyond that of
// the topic from which the records come.
[[nodiscard]] std::optional<metadata::TopicError> check_linked_residency(
    const metadata::TopicProposal& change);

}  // namespace moldau::links
