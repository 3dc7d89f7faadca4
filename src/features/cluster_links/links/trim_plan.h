// A failover at a cut. While a mirror is sealing, its leaders find their tails, a side topic saves
// them, and they are truncated. Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// kNone unless the topic is sealing.
[[nodiscard]] Trim::Stage trim_stage(const LocalTopic& topic);
// Null for a partition that keeps every record.
[[nodiscard]] const Tail* tail_at(const TopicState& state [[clang::lifetimebound]],
                                  std::size_t partition);

// What a failover of this mirror begins with.
[[nodiscard]] Trim first_trim(const metadata::Image& image, const LocalTopic& mirror);
// Why these mirrors of a link cannot fail over without its others; empty when they can.
[[nodiscard]] std::string split_refusal(const metadata::Image& image, const std::string& link,
                                        const std::vector<LocalTopic>& mirrors);

// The state that follows kFinding, once all leaders have looked. It may be stored only when the
// image's cut is pinned, and the groups have their offsets.
[[nodiscard]] std::optional<TopicState> with_tails_found(const Situation& situation,
                                                         const LocalTopic& topic);
// Where the topic's present step truncates the partition, in a failover or in failing back.
[[nodiscard]] std::optional<base::Offset> truncation_of(const LocalTopic& topic,
                                                        std::size_t partition);

}  // namespace moldau::links
