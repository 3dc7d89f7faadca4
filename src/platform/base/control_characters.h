// The characters with which a user's text could forge, hide or reorder what stands around it in a
// log or on a terminal. Any thread.
#pragma once

#include <string_view>

namespace moldau::base {

// Returns the code point of `character`, which must be one complete UTF-8 sequence.
[[nodiscard]] constexpr char32_t code_point(std::string_view character) {
  char32_t code = static_cast<unsigned char>(character[0]);
  if (character.size() > 1) code &= 0x7fU >> character.size();
  for (const char next : character.substr(1))
    code = code << 6 | (static_cast<char32_t>(next) & 0x3f);
  return code;
}

// Whether the code point is in Unicode's Bidi_Control, or is the line or paragraph separator.
[[nodiscard]] constexpr bool is_direction_code(char32_t code) {
  return code == 0x61c || code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

// Whether the code point is a C0 or C1 control, DEL, or one of is_direction_code().
[[nodiscard]] constexpr bool is_control_code(char32_t code) {
  return code < ' ' || (code >= 0x7f && code < 0xa0) || is_direction_code(code);
}

}  // namespace moldau::base
