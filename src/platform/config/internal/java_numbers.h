// Numbers as Java parses them. Kafka stores a setting's text as the client sent it, so every form
// that Java accepts may be in a metadata log. Only src/platform/config includes this.
// Source: Long.parseLong, Double.parseDouble, Character.digit.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::config::internal {

// Parses an optional sign and decimal digits of any script. Returns nothing for other text.
[[nodiscard]] std::optional<std::int64_t> parse_java_long(std::string_view text);
// Parses a decimal or hexadecimal number with an optional suffix d or f, or NaN, or Infinity.
// Returns nothing for other text.
[[nodiscard]] std::optional<double> parse_java_double(std::string_view text);

}  // namespace moldau::config::internal
