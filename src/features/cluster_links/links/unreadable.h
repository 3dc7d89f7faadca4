// A stored value that cannot be read stops the links of its topic, until an operator gives it up.
// Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// In the place of the cluster in a fence that could not be read.
inline constexpr std::string_view kUnknownCluster = "unknown";

// What stops the topic, and the way out. Empty when all of its state can be read.
[[nodiscard]] std::string unreadable_problem(const LocalTopic& topic);
// The same for what a source has told of the topic with that name.
[[nodiscard]] std::string unreadable_at_source(const TopicState& state, std::string_view name);
// Nothing when both can be read.
[[nodiscard]] std::optional<Plan> stop_if_unreadable(const LocalTopic* local,
                                                     const SourceTopic& source);

// Drops those values. The topic neither becomes writable by that, nor loses a record.
[[nodiscard]] std::vector<Change> plan_forgetting_unreadable(const metadata::Image& image,
                                                             const LocalTopic& topic);

}  // namespace moldau::links
