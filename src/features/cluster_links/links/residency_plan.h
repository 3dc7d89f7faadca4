// A residency rule keeps a topic's data in the regions that it names. These functions pass the rule
// on over links, and to the topics that links create for diverged or conflicting records. A link
// never removes a rule, nor widens one that an operator of this cluster has set. The code does no
// I/O and runs on any loop.
#pragma once

#include <optional>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Applies the source topic's residency rule to the local topic, whose settings are `own`, and
// records the source's rule in `next`, the topic's next link state. It adds nothing to `change` if
// the local topic's rule is already right.
void take_rule(Change& change, TopicState& next, const LinkSpec& link, const SourceTopic& source,
               const config::Values& own);

// Returns the change that narrows the rule of `derived`, a topic that holds records of `origin`, to
// the regions that `origin` allows. Returns std::nullopt if its rule is already as strict.
[[nodiscard]] std::optional<Change> inherit_rule(const LocalTopic& derived,
                                                 const LocalTopic& origin);

// Returns the inherit_rule() changes for all topics that links have created for diverged or
// conflicting records. The topic from which those records come may have got a residency rule since
// then.
[[nodiscard]] std::vector<Change> rules_to_inherit(const metadata::Image& image);

}  // namespace moldau::links
