// How a residency rule travels over links, and to the topics that links derive. No link lifts a
// rule, or widens one that an operator of this cluster has chosen. Pure; any loop.
#pragma once

#include <optional>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Adds what the source's rule means for a topic with these settings; nothing when they obey it.
void take_rule(Change& change, TopicState& next, const LinkSpec& link, const SourceTopic& source,
               const config::Values& own);

// Narrows the rule of a topic that holds records of `origin`; nothing when it is no weaker.
[[nodiscard]] std::optional<Change> inherit_rule(const LocalTopic& derived,
                                                 const LocalTopic& origin);

// The same for all side topics and conflict topics, whose origin may have got a rule later.
[[nodiscard]] std::vector<Change> rules_to_inherit(const metadata::Image& image);

}  // namespace moldau::links
