// The rules by which features restrict changes of topics. features.cc lists them.
#pragma once

#include <vector>

#include "controller/link_policy.h"
#include "metadata/topic_rule.h"

namespace moldau::broker {

// Returns the same rules on every node, whatever its roles and settings, because any controller may
// become active.
[[nodiscard]] std::vector<metadata::TopicRule> built_in_topic_rules();
[[nodiscard]] const controller::LinkPolicy& built_in_link_policy();

}  // namespace moldau::broker
