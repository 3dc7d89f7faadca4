// Passes a topic's promotion history on to its mirrors, and from one writer (the cluster in which
// clients write the topic) to the next. The history lists the terms, which are the periods in which
// one cluster writes the topic. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/promotion_history.h"
#include "links/plan.h"

namespace moldau::links {

// The most topics that are tracked in a chain of mirrors, between a mirror and the topic that
// clients write. A longer cycle of mirrors is not detected.
inline constexpr std::size_t kChainLengthMax = 32;
// The prefix of every message which says that two clusters write a topic. The description of a link
// finds such topics by it.
inline constexpr const char* kTwoWriters = "The topic has two writers: ";

[[nodiscard]] PromotionHistory promotion_history_of(const Situation& situation,
                                                    const LocalTopic& topic);
[[nodiscard]] PromotionHistory promotion_history_of(const SourceTopic& source);

// Returns the ids of the topics upstream of the source, nearest first. The list is empty if the
// source is the writer.
[[nodiscard]] std::vector<base::TopicId> chain_behind(const SourceTopic& source);
// Reports whether the source gets its records, directly or indirectly, from the topic with that id.
[[nodiscard]] bool leads_to(const SourceTopic& source, std::string_view topic_id);
// Reports whether the source has truncated diverged records in a term (a period in which one
// cluster writes the topic) that is missing from `mirror`, the mirror's promotion history.
[[nodiscard]] bool has_rewound(const SourceTopic& source, const PromotionHistory& mirror);

// take_chain() copies the source's upstream topics into a mirror's state `next`, and
// take_promotion_history() copies the source's promotion history. `local` is null if the mirror
// does not exist yet.
void take_chain(TopicState& next, const Situation& situation, const LocalTopic* local,
                const SourceTopic& source);
void take_promotion_history(TopicState& next, const Situation& situation, const LocalTopic* local,
                            const SourceTopic& source);

// Returns the first step from `step` on with which a switchover of the mirror can begin. The source
// derives the id of the new term from it, so no earlier term may have that id.
[[nodiscard]] std::int64_t unused_attempt(const LocalTopic& mirror, std::int64_t step);
// Appends a new term, the period in which this cluster now writes the topic, to the promotion
// history in `next`. Call it for the state change that completes a promotion.
void note_new_term(TopicState& next, const Situation& situation, const LocalTopic& topic);
// Records in `next` the last term of the topic's promotion history, and the highest leader epoch of
// its partitions. Call it for the state change that orders the topic to truncate its diverged
// records.
void note_rewind(TopicState& next, const Situation& situation, const LocalTopic& topic);

// Returns the advice to an operator for a promoted topic that has not replaced the topic it
// mirrored, because its failover came after `moldau link delete`. `where` says where it was
// promoted: "here" or "at the source".
[[nodiscard]] std::string spared_text(std::string_view where);

// Returns an error message if the source's topic is a copy of a topic that was deleted in this
// cluster, and so must not be mirrored. Otherwise it returns an empty string.
[[nodiscard]] std::string deletion_refusal(const metadata::Image& image, const LinkSpec& link,
                                           const SourceTopic& source);

}  // namespace moldau::links
