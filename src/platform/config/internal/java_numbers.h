// Numbers as Java parses them. Kafka stores a setting's text as the client sent it, so every form
// that Java accepts may be in a metadata log. Only src/platform/config includes this.
// Source: Long.parseLong, Double.parseDouble, Character.digit.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::config::internal {

// An optional sign and decimal digits of any script.
[[nodiscard]] std::optional<std::int64_t> parse_java_long(std::string_view text);
// Decimal or hexadecimal, with an optional suffix d or f; NaN; Infinity.
[[nodiscard]] std::optional<double> parse_java_double(std::string_view text);

}  // namespace moldau::config::internal
