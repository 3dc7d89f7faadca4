// UTF-8, as far as text from peers has to be checked before it goes into JSON. Any loop.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::base {

// Bytes of the character that the text starts with; 0 when it is malformed or cut.
[[nodiscard]] std::size_t utf8_character_bytes(std::string_view text);

// At most `size` bytes from the start, without a part of a character at the end. Text that is not
// UTF-8 there is cut at `size`.
[[nodiscard]] std::string_view utf8_prefix(std::string_view text, std::size_t size);

// Stands for what is not UTF-8.
inline constexpr std::string_view kUtf8Replacement = "\xef\xbf\xbd";

}  // namespace moldau::base
