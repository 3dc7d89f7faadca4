// If a topic's stored link state has a value that cannot be parsed, links stop handling the topic
// until an operator discards that value. The code does no I/O and runs on any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// A fenced topic, which rejects writes because its mirror is promoted, stores the id of the
// mirror's cluster. This value replaces that id if the stored fence could not be parsed.
inline constexpr std::string_view kUnknownCluster = "unknown";

// Returns a message that names the unreadable setting and the command that discards it. Returns an
// empty string if all of the topic's state is readable.
[[nodiscard]] std::string unreadable_problem(const LocalTopic& topic);
// Returns a message like that of unreadable_problem() for the state that a source has sent for its
// topic `name`, or an empty string if that state is readable.
[[nodiscard]] std::string unreadable_at_source(const TopicState& state, std::string_view name);
// Returns a plan that only reports the problem if the local or the source topic's state is
// unreadable, and otherwise std::nullopt. `local` may be null.
[[nodiscard]] std::optional<Plan> stop_if_unreadable(const LocalTopic* local,
                                                     const SourceTopic& source);

// Returns the changes that discard the topic's unreadable values. They never make the topic
// writable, and lose no record.
[[nodiscard]] std::vector<Change> plan_forgetting_unreadable(const metadata::Image& image,
                                                             const LocalTopic& topic);

}  // namespace moldau::links
