// What may not happen to _schemas while the schema registry is on.
#pragma once

#include <optional>

#include "metadata/topic_rule.h"

namespace moldau::registry {

// A TopicRule: the topic is compacted, has one partition, and is not merged.
[[nodiscard]] std::optional<metadata::TopicError> check_schemas_topic(
    const metadata::TopicProposal& change);

}  // namespace moldau::registry
