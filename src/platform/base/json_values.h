// Counts the values in a JSON text before it is parsed. Two bytes of text can be a value, which
// takes far more memory in a parsed document. Any thread.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::base {

// Returns the number of values in `text`, including nested ones. An empty array or object counts
// twice.
[[nodiscard]] constexpr std::size_t count_json_values(std::string_view text) {
  std::size_t count = 1;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') {
      in_string = !in_string;
    } else if (in_string) {
      if (c == '\\') ++i;
    } else if (c == ',' || c == '[' || c == '{') {
      ++count;
    }
  }
  return count;
}

}  // namespace moldau::base
