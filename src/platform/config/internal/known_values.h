// Values of keys that are in the table. Only src/platform/config includes this.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "config/key.h"
#include "config/layers.h"
#include "config/value.h"

namespace moldau::config::internal {

// Nothing when the text is no value of the key. The table must have the key.
[[nodiscard]] std::optional<Value> known_value(Scope scope, std::string_view name,
                                               std::string_view text);
// The number in force under these layers; nothing when it is null, and for no name.
[[nodiscard]] std::optional<std::int64_t> broker_number(const Layers& broker,
                                                        std::string_view name);

// Whether the table has all names, and then whether each value parses. `kind` is for the message.
[[nodiscard]] std::expected<void, std::string> check_values(Scope scope, std::string_view kind,
                                                            const Values& values);

}  // namespace moldau::config::internal
