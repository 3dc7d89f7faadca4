// Which names a topic may have, for settings, ACLs and the controller. Pure; any loop.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::config {

inline constexpr std::size_t kTopicNameBytesMax = 249;

// Reports whether a valid topic name can begin with `text`.
[[nodiscard]] constexpr bool is_topic_prefix(std::string_view text) {
  for (const char c : text) {
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (!letter && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-') return false;
  }
  return text.size() <= kTopicNameBytesMax;
}

[[nodiscard]] constexpr bool is_topic_name(std::string_view text) {
  return !text.empty() && text != "." && text != ".." && is_topic_prefix(text);
}

}  // namespace moldau::config
