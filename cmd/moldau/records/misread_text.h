// Recognizes text input that `produce` would split into the wrong records. The lines of an input
// may also be binary data, so each test returns true only for input that is text throughout. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::cmd {

// These two guess the encoding from `start`, the beginning of an input that has no byte order mark.
[[nodiscard]] bool looks_like_utf16(std::string_view start);
[[nodiscard]] bool looks_like_utf32(std::string_view start);
// Whether `line` is text with CRs in it, and so is really several lines that end with CR.
[[nodiscard]] bool has_cr_line_ends(std::string_view line);
// Whether position `at` of the line lies between an opening and a closing quote.
[[nodiscard]] bool is_inside_quotes(std::string_view line, std::size_t at);

}  // namespace moldau::cmd
