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

// Runs the features' rules, and then the controller's. The caller has validated the values.
[[nodiscard]] ApiError check_topic_rules(const View& view, const TopicProposal& change);

}  // namespace moldau::controller
