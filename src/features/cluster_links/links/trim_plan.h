// Plans a failover at a cut, a set of end offsets that splits no transaction. While the mirror is
// in the phase Sealing, its leaders find their tails (the records beyond the cut), the topic
// TOPIC.diverged-N saves those, and the replicas truncate them. The code does no I/O and runs on
// any loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Returns the stage of the topic's failover, or kNone if the topic is not in the phase Sealing.
[[nodiscard]] Trim::Stage trim_stage(const LocalTopic& topic);
// Returns the partition's Tail, which describes the records that a failover truncates, or null if
// the partition keeps every record.
[[nodiscard]] const Tail* tail_at(const TopicState& state [[clang::lifetimebound]],
                                  std::size_t partition);

// Returns the initial progress of a failover of the mirror. Its stage is kFinding if the mirror has
// a stored cut (stored_cut.h) to truncate to, and otherwise kNone.
[[nodiscard]] Trim first_trim(const metadata::Image& image, const LocalTopic& mirror);
// Returns an error message if transactions have used one of `mirrors` together with another mirror
// of the link, so that they must fail over together. Otherwise it returns an empty string.
[[nodiscard]] std::string split_refusal(const metadata::Image& image, const std::string& link,
                                        const std::vector<LocalTopic>& mirrors);

// Returns the topic's state after the stage kFinding, or std::nullopt until all leaders have
// searched for the records to truncate. The caller may store it only after pin_cut() (stored_cut.h)
// has succeeded for this metadata image, and the groups' offsets are committed.
[[nodiscard]] std::optional<TopicState> with_tails_found(const Situation& situation,
                                                         const LocalTopic& topic);
// Returns the offset to which the topic's current link state, in a failover or a failback,
// truncates the partition. Returns std::nullopt if that state does not truncate it.
[[nodiscard]] std::optional<base::Offset> truncation_of(const LocalTopic& topic,
                                                        std::size_t partition);

}  // namespace moldau::links
