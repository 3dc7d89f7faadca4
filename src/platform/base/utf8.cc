#include "base/utf8.h"

#include <algorithm>

namespace moldau::base {

std::size_t utf8_character_bytes(std::string_view text) {
  const auto byte = [&](std::size_t i) {
    return i < text.size() ? static_cast<unsigned char>(text[i]) : 0U;
  };
  const unsigned lead = byte(0);
  if (lead < 0x80) return 1;
  const std::size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  for (std::size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xc0U) != 0x80) return 0;
  }
  // Too long a form, a surrogate, or beyond U+10FFFF.
  const unsigned second = byte(1);
  if ((lead == 0xe0 && second < 0xa0) || (lead == 0xed && second > 0x9f)) return 0;
  if ((lead == 0xf0 && second < 0x90) || (lead == 0xf4 && second > 0x8f)) return 0;
  return size;
}

std::string_view utf8_prefix(std::string_view text, std::size_t size) {
  constexpr std::size_t kFollowingBytesMax = 3;
  if (size >= text.size()) return text;
  for (std::size_t back = 0; back <= std::min(size, kFollowingBytesMax); ++back) {
    if ((text[size - back] & 0xC0) != 0x80) return text.substr(0, size - back);
  }
  return text.substr(0, size);
}

}  // namespace moldau::base
