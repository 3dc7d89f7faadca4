// Integers in text: decimal digits after an optional minus, without blanks or a plus.
#pragma once

#include <charconv>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <system_error>
#include <type_traits>

namespace moldau::base {

// Removes the integer from the front of the text and returns it. If there is none, or it is too
// large, returns nullopt and leaves the text unchanged.
template <std::integral Integer = std::int64_t, int kRadix = 10>
[[nodiscard]] std::optional<Integer> take_integer(std::string_view& text) {
  Integer number = 0;
  const auto [next, error] = std::from_chars(text.begin(), text.end(), number, kRadix);
  if (error != std::errc()) return std::nullopt;
  text = {next, text.end()};
  return number;
}

// The integer with which the text begins, whatever follows it.
template <std::integral Integer = std::int64_t>
[[nodiscard]] std::optional<Integer> leading_integer(std::string_view text) {
  return take_integer<Integer>(text);
}

// The whole text as an integer from `least` to `most`.
template <std::integral Integer = std::int64_t, int kRadix = 10>
[[nodiscard]] std::optional<Integer> parse_integer(
    std::string_view text,
    std::type_identity_t<Integer> least = std::numeric_limits<Integer>::min(),
    std::type_identity_t<Integer> most = std::numeric_limits<Integer>::max()) {
  const std::optional<Integer> number = take_integer<Integer, kRadix>(text);
  return number && text.empty() && *number >= least && *number <= most ? number : std::nullopt;
}

}  // namespace moldau::base
