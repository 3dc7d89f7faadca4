// While offsets.retention.minutes is not set, an idle group keeps its offsets as long as their
// topic keeps records, and no shorter than that key's default. When the node's memory for groups
// runs short, the oldest of these offsets make way first. Pure; any loop.
#pragma once

#include "base/time.h"
#include "config/topic_config.h"

namespace moldau::broker {

// Returns Milliseconds64::max() if age alone removes no record of the topic.
[[nodiscard]] base::Milliseconds64 retention_of_records(const config::TopicConfig& topic);

// Returns how long a node keeps idle offsets at most, when its groups take `fill` (from 0 to 1) of
// their limits. Up to a half there is no bound. From five eighths on it is `shortest`.
[[nodiscard]] base::Milliseconds64 affordable_retention(base::Milliseconds64 shortest, double fill);

}  // namespace moldau::broker
