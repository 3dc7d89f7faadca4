// The settings with which Kafka keeps somebody out, and which this node cannot enforce. A node
// that starts with one is more open than its settings say. Pure; any loop.
#pragma once

#include <optional>
#include <string_view>

namespace moldau::config {

// A sentence that says what is not prevented. Nothing when the name, which may have a listener's
// prefix, is no such guard, or when the value asks only for what this node does anyway.
[[nodiscard]] std::optional<std::string_view> unenforced_guard(std::string_view broker_name,
                                                               std::string_view value);

}  // namespace moldau::config
