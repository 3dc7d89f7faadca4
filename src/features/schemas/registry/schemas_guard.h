// Rejects the changes to the topic _schemas that are not allowed while the schema registry is on.
#pragma once

#include <optional>

#include "metadata/topic_rule.h"

namespace moldau::registry {

// A TopicRule: returns an error unless the topic stays compacted, keeps one partition, and is not a
// merged topic (one that is written in several clusters).
[[nodiscard]] std::optional<metadata::TopicError> check_schemas_topic(
    const metadata::TopicProposal& change);

}  // namespace moldau::registry
