// Text as Java counts and hashes it: in UTF-16 code units. What is not UTF-8 counts as U+FFFD, one
// for each byte. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace moldau::coord {

// String.hashCode().
[[nodiscard]] std::int32_t java_hash(std::string_view text);
// String.length().
[[nodiscard]] std::size_t utf16_length(std::string_view text);
[[nodiscard]] std::u16string to_utf16(std::string_view text);

}  // namespace moldau::coord
