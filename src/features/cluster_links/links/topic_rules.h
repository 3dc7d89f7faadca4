// The changes of a linked topic that the controller rejects. Each function is a TopicRule, and
// returns std::nullopt if the change is allowed.
#pragma once

#include <optional>

#include "metadata/topic_rule.h"

namespace moldau::links {

// Rejects a client's change of the topic settings moldau.link.*, which only links may write.
[[nodiscard]] std::optional<metadata::TopicError> check_link_keys(
    const metadata::TopicProposal& change);
// Rejects turning compaction on or off while the topic is merged: written in several regions, whose
// links exchange its records.
[[nodiscard]] std::optional<metadata::TopicError> check_merge_kind(
    const metadata::TopicProposal& change);
// Rejects a residency rule (the regions that may hold the topic's data) that a client sets, if a
// link's copy of the topic is in a region that the rule forbids, or if the rule is wider than that
// of the topic from which the records come.
[[nodiscard]] std::optional<metadata::TopicError> check_linked_residency(
    const metadata::TopicProposal& change);
// Rejects a client's change that takes from a mirror a hold or a minimum that its source still has.
// The link would bring it back, but not the records that have gone meanwhile.
[[nodiscard]] std::optional<metadata::TopicError> check_mirrored_protection(
    const metadata::TopicProposal& change);

}  // namespace moldau::links
