// UTF-8, as far as text from peers has to be checked before it goes into JSON. Any loop.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::base {

// Bytes of the character that the text starts with; 0 when it is malformed or cut.
[[nodiscard]] std::size_t utf8_character_bytes(std::string_view text);

// Stands for what is not UTF-8.
inline constexpr std::string_view kUtf8Replacement = "\xef\xbf\xbd";

}  // namespace moldau::base
