// Gives the members of a JSON object as they are written. Parsing the object and printing a member
// again would round numbers. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::cmd {

// Calls visit(name, text) for each member. `json` is a valid object. A name keeps its escapes.
template <class Visit>
void for_each_member(std::string_view json, Visit visit) {
  constexpr std::string_view kSpace = " \t\r\n";
  std::string_view name;
  std::size_t value_start = 0;  // 0 while a name is read
  int depth = 0;
  for (std::size_t i = 0; i < json.size(); ++i) {
    const char letter = json[i];
    if (letter == '"') {
      const std::size_t start = ++i;
      while (json[i] != '"') i += json[i] == '\\' ? 2 : 1;
      if (value_start == 0) name = json.substr(start, i - start);
    } else if (depth == 1 && letter == ':') {
      value_start = json.find_first_not_of(kSpace, i + 1);
    } else if (depth == 1 && (letter == ',' || letter == '}')) {
      const std::size_t end = json.find_last_not_of(kSpace, i - 1) + 1;
      if (value_start != 0) visit(name, json.substr(value_start, end - value_start));
      value_start = 0;
    } else if (letter == '{' || letter == '[') {
      ++depth;
    } else if (letter == '}' || letter == ']') {
      --depth;
    }
  }
}

// Returns the text of the last member with that name. The result is empty if there is none, or if
// the member's name is written with escapes.
[[nodiscard]] inline std::string_view member_text(std::string_view json, std::string_view name) {
  std::string_view found;
  for_each_member(json, [&](std::string_view own_name, std::string_view text) {
    if (own_name == name) found = text;
  });
  return found;
}

}  // namespace moldau::cmd
