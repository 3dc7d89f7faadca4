// Which settings a mirror takes from its source. A setting belongs to the topic, and travels in the
// direction of the link, or it belongs to one cluster, and travels in neither. Pure; any loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// In the problem of a mirror for which leaves_old_policy() holds.
inline constexpr std::string_view kKeepsAllRecords =
    "The mirror cannot take its source's settings, so its link turns its retention and compaction "
    "off.";

// In the remark on a limit that keep_settings() has kept.
inline constexpr std::string_view kNotShortened =
    "A new source does not shorten what a topic keeps.";

// Whether a link learns this setting. `is_default`: nobody has set it at the source.
[[nodiscard]] bool is_mirrored_setting(std::string_view key, std::string_view value,
                                       bool is_default);

// `mirror` is null for one that `change` creates.
void take_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic* mirror, const SourceTopic& source);
// `change` gives the topic another source. The topic keeps the settings that belong to that
// source's cluster, and those by which it would delete records sooner than now.
void keep_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic& topic, const SourceTopic& source);
// A sentence for each limit of retention that is lower here than at the source, or that is higher
// only because of keep_settings(); and one for a lower min.insync.replicas.
[[nodiscard]] std::vector<std::string> setting_remarks(const Situation& situation,
                                                       const LinkSpec& link,
                                                       const LocalTopic& mirror,
                                                       const SourceTopic& source);

// Whether the mirror would delete by other rules than its source, since this change is refused.
[[nodiscard]] bool leaves_old_policy(const LocalTopic& mirror, const Change& refused);
// What to try, one after the other, in the place of a change that the controller has refused.
[[nodiscard]] std::vector<Change> plan_fallback(const Situation& situation, const LinkSpec& link,
                                                const LocalTopic& mirror, const SourceTopic& source,
                                                const Change& refused);

}  // namespace moldau::links
