// Every topic that is created, altered or given more partitions passes this one check. The
// functions are pure, and run on any loop.
#pragma once

#include "controller/internal/view.h"
#include "metadata/topic_rule.h"

namespace moldau::controller {

using metadata::TopicProposal;

[[nodiscard]] inline TopicProposal::Author author_of(const Context& context) {
  return context.by_link ? TopicProposal::Author::kLink : TopicProposal::Author::kClient;
}

// Checks a new or changed topic against the rules that features have added (the controller's
// setting `topic_rules`), and then against the controller's own. Returns the first error. The
// caller has already validated the values of the topic's settings.
[[nodiscard]] ApiError check_topic_rules(const View& view, const TopicProposal& change);

// Checks a new or changed topic against its holds, its minimum and its lock. `releases` says that
// the request changes the holds by SUBTRACT.
[[nodiscard]] ApiError check_protected_change(const Context& context, const TopicProposal& change,
                                              bool releases);

}  // namespace moldau::controller
