// The characters with which a user's text could forge, hide or reorder what stands around it in a
// log or on a terminal. Any thread.
#pragma once

namespace moldau::base {

// Whether the code point is in Unicode's Bidi_Control, or is the line or paragraph separator.
[[nodiscard]] constexpr bool is_direction_code(char32_t code) {
  return code == 0x61c || code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

// Whether the code point is a C0 or C1 control, DEL, or one of is_direction_code().
[[nodiscard]] constexpr bool is_control_code(char32_t code) {
  return code < ' ' || (code >= 0x7f && code < 0xa0) || is_direction_code(code);
}

// Whether the UTF-8 of such a code point can begin with this byte. Other text needs no decoding.
[[nodiscard]] constexpr bool may_begin_control(unsigned char byte) {
  return byte < ' ' || byte == 0x7f || byte == 0xc2 || byte == 0xd8 || byte == 0xe2;
}

}  // namespace moldau::base
