// A guard is a setting with which Apache Kafka restricts access, and which this node cannot
// enforce. A node refuses one in its file and as a change, but the metadata may hold one that
// Apache Kafka or an older release has stored. Pure; any loop.
#pragma once

#include <optional>
#include <string_view>

namespace moldau::config {

// Returns a sentence that says what the node fails to prevent. Returns nothing if `broker_name`,
// which may have a listener's prefix, is no such guard, or if the value asks only for what this
// node does anyway.
[[nodiscard]] std::optional<std::string_view> unenforced_guard(std::string_view broker_name,
                                                               std::string_view value);

}  // namespace moldau::config
