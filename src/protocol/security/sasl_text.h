// What the readers of SASL's and HTTP's text messages share. Pure; any loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace moldau::security {

// At least one part; empty ones are kept.
[[nodiscard]] inline std::vector<std::string_view> split_at(std::string_view text, char mark) {
  std::vector<std::string_view> parts;
  for (std::size_t end = text.find(mark); end != std::string_view::npos; end = text.find(mark)) {
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  return parts;
}

}  // namespace moldau::security
