// Recognizes text that `produce` would cut into the wrong records. Lines may also be binary, so
// each test says yes only for what is text throughout. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::cmd {

// `start` is the beginning of an input without a byte order mark.
[[nodiscard]] bool looks_like_utf16(std::string_view start);
[[nodiscard]] bool looks_like_utf32(std::string_view start);
// Whether what was taken for one line is text with CRs in it.
[[nodiscard]] bool has_cr_line_ends(std::string_view line);
// Whether a quotation that opens before `at` closes behind it.
[[nodiscard]] bool is_inside_quotes(std::string_view line, std::size_t at);

}  // namespace moldau::cmd
