// Decides which topic configs a mirror copies from its source. A config either belongs to the topic
// and is copied in the direction of the link, or belongs to one cluster and is never copied. The
// code does no I/O and runs on any loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// This sentence is part of the problem that is reported for a mirror when leaves_old_policy() is
// true.
inline constexpr std::string_view kKeepsAllRecords =
    "The mirror cannot take its source's settings, so its link turns its retention and compaction "
    "off.";

// Reports whether a link reads this config from its source. `is_default` is true if nobody has set
// the config at the source.
[[nodiscard]] bool is_mirrored_setting(std::string_view key, std::string_view value,
                                       bool is_default);

// Makes the mirror's configs follow the source's, by adding the updates to `change` and to `next`,
// the mirror's next link state. `mirror` is null if `change` creates the mirror.
void take_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic* mirror, const SourceTopic& source);
// Removes, at a promotion, the configs that the mirror has only as copies of defaults, if this
// cluster's default is the same, or is the original and keeps no less. The topic then follows this
// cluster's defaults.
void drop_copied_defaults(Change& change, TopicState& next, const Situation& situation,
                          const LocalTopic& mirror);
// Chooses the configs for which a topic keeps its own value when `change` gives it another source,
// and lists them in `next`. It keeps a config if the source's value applies only to the source's
// cluster, or would delete records sooner.
void keep_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic& topic, const SourceTopic& source);
// Returns a warning for each retention limit that is lower in the mirror than at the source, or is
// higher only because of keep_settings(). It also warns of a lower min.insync.replicas.
[[nodiscard]] std::vector<std::string> setting_remarks(const Situation& situation,
                                                       const LinkSpec& link,
                                                       const LocalTopic& mirror,
                                                       const SourceTopic& source);

// Reports whether the mirror would delete records by other rules than its source, because the
// controller has rejected the change `refused`.
[[nodiscard]] bool leaves_old_policy(const LocalTopic& mirror, const Change& refused);
// Returns the changes to try, in order, instead of a change that the controller has rejected.
[[nodiscard]] std::vector<Change> plan_fallback(const Situation& situation, const LinkSpec& link,
                                                const LocalTopic& mirror, const SourceTopic& source,
                                                const Change& refused);

}  // namespace moldau::links
