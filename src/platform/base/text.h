// Small operations on text, for messages and settings. Case is that of ASCII, whatever the locale.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

namespace moldau::base {

// The items with the separator between them. `text_of` may be a function or a member, and returns
// anything that fmt prints.
template <class Items, class TextOf = std::identity>
[[nodiscard]] std::string join(const Items& items, std::string_view separator = ", ",
                               TextOf text_of = {}) {
  std::string text;
  std::string_view before;
  for (const auto& item : items) {
    text += std::exchange(before, separator);
    const auto& shown = std::invoke(text_of, item);
    if constexpr (std::convertible_to<decltype(shown), std::string_view>) {
      text += std::string_view(shown);
    } else {
      text += fmt::format("{}", shown);
    }
  }
  return text;
}

// "a, b, c and 4 more".
template <class Items, class TextOf = std::identity>
[[nodiscard]] std::string join_some(const Items& items, std::size_t most, TextOf text_of = {}) {
  const auto named = std::views::take(items, static_cast<std::ptrdiff_t>(most));
  const std::string text = join(named, ", ", text_of);
  return items.size() > most ? fmt::format("{} and {} more", text, items.size() - most) : text;
}

// For a list that grows item by item. An empty list gets no separator, so unlike join() this drops
// empty items at the front.
void append_listed(std::string& list, std::string_view item, std::string_view separator = ", ");

[[nodiscard]] constexpr char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
[[nodiscard]] constexpr char upper(char c) {
  return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}
[[nodiscard]] std::string lower(std::string_view text);
[[nodiscard]] std::string upper(std::string_view text);
[[nodiscard]] bool same_in_any_case(std::string_view a, std::string_view b);

// As Java's String.trim(), by which Kafka reads settings: control characters count as blanks.
[[nodiscard]] std::string_view trim(std::string_view text);
// Removes only these characters from both ends.
[[nodiscard]] std::string_view trim(std::string_view text, std::string_view blanks);
inline constexpr std::string_view kWhitespace = " \t\r\n";

// The word that agrees with the count. Without `many`, the plural is `one` with an s.
template <std::integral Count>
[[nodiscard]] std::string plural(Count count, std::string_view one, std::string_view many = {}) {
  if (count == 1) return std::string(one);
  return many.empty() ? std::string(one) + 's' : std::string(many);
}

// "1 topic", "2 topics".
template <std::integral Count>
[[nodiscard]] std::string counted(Count count, std::string_view one, std::string_view many = {}) {
  return std::to_string(count) + ' ' + plural(count, one, many);
}

}  // namespace moldau::base
