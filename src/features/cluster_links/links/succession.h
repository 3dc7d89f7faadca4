// How a topic's lineage passes to its mirrors, and from one writer to the next. Pure; any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/lineage.h"
#include "links/plan.h"

namespace moldau::links {

// Of the mirrors between a mirror and its writer. A larger circle is not found.
inline constexpr std::size_t kChainLengthMax = 32;
// Such a problem begins so (frozen). A source that refuses a visit for it sends no other sign.
inline constexpr const char* kTwoWriters = "The topic has two writers: ";

[[nodiscard]] Lineage lineage_of(const Situation& situation, const LocalTopic& topic);
[[nodiscard]] Lineage lineage_of(const SourceTopic& source);

// The ids of the topics that the source has its records from; empty when it writes them itself.
[[nodiscard]] std::vector<base::TopicId> chain_behind(const SourceTopic& source);
// Whether the source has its records from the topic with that id.
[[nodiscard]] bool leads_to(const SourceTopic& source, std::string_view topic_id);
// Whether the source has cut off a tail since a mirror with this lineage last compared them.
[[nodiscard]] bool has_rewound(const SourceTopic& source, const Lineage& mirror);

// These add to a mirror's state what it lacks. `local` is null for one that is yet to be made.
void take_chain(TopicState& next, const Situation& situation, const LocalTopic* local,
                const SourceTopic& source);
void take_lineage(TopicState& next, const Situation& situation, const LocalTopic* local,
                  const SourceTopic& source);

// For the step in which a promotion ends.
void note_new_term(TopicState& next, const Situation& situation, const LocalTopic& topic);
// For the step in which a topic decides to cut off a tail.
void note_rewind(TopicState& next, const Situation& situation, const LocalTopic& topic);

// Who creates a link to a promoted copy orders the own topic to follow it. The link stores that
// under this prefix and the copy's term, with the topic's name as the value (frozen).
inline constexpr std::string_view kFollowsPrefix = "ledger.follows.";
// The key of that order; nothing unless `theirs` is of a copy that `own` could give way to.
[[nodiscard]] std::optional<std::string> order_to_follow(const Lineage& own, const Lineage& theirs);

// What to do about a topic whose promotion, "here" or "at the source", has spared a writer.
[[nodiscard]] std::string spared_text(std::string_view where);

// Why the source's topic must not be mirrored into a cluster that lacks it; empty when it may.
[[nodiscard]] std::string deletion_refusal(const metadata::Image& image, const LinkSpec& link,
                                           const SourceTopic& source);

}  // namespace moldau::links
