// Checks, counts and converts the characters of UTF-8, by Boost.Nowide. Any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::base {

// Stands for what is not UTF-8.
inline constexpr std::string_view kUtf8Replacement = "\xef\xbf\xbd";

// Bytes of the character that the text starts with; 0 when it is malformed or cut.
[[nodiscard]] std::size_t utf8_character_bytes(std::string_view text);
// Of the character that the text starts with; U+FFFD when it is malformed or cut.
[[nodiscard]] char32_t code_point(std::string_view text);
void append_utf8(std::string& text, char32_t code);

[[nodiscard]] bool is_valid_utf8(std::string_view text);
// How many bytes at the start are whole characters.
[[nodiscard]] std::size_t valid_utf8_bytes(std::string_view text);
// Every byte that is not UTF-8 becomes U+FFFD, as Kafka's tools show it.
[[nodiscard]] std::string with_valid_utf8(std::string_view text);
// In characters.
[[nodiscard]] std::size_t utf8_length(std::string_view text);

// At most `size` bytes from the start, without a part of a character at the end. Text that is not
// UTF-8 there is cut at `size`.
[[nodiscard]] std::string_view utf8_prefix(std::string_view text, std::size_t size);

[[nodiscard]] std::string latin1_to_utf8(std::string_view bytes);
// Nothing if the text has a character that Latin-1 lacks.
[[nodiscard]] std::optional<std::string> utf8_to_latin1(std::string_view text);

}  // namespace moldau::base
