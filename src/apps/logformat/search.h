// What the searches of the commands and of the console share. Each finds what the bytes say, and
// also what JSON among them means, whichever escapes and spaces its writer chose.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/json_fields.h"
#include "pattern/search.h"

namespace moldau::logformat {

// JSON in a string of JSON in a string of JSON.
inline constexpr std::size_t kJsonInStringsMax = 3;

// Whether `test` holds for the JSON in the text with its escapes resolved and without the spaces
// between its tokens, or for JSON that one of its strings holds. It is not called for the bytes.
[[nodiscard]] bool any_plain_reading(std::string_view text,
                                     const std::function<bool(std::string_view)>& test);

// For the whole text. A star stands for any bytes, and \* for a star.
[[nodiscard]] bool matches_pattern(std::string_view pattern, std::string_view text);

// A whole key, or the whole value of a header.
class WholeMatch {
 public:
  enum class Stars : std::uint8_t { kStandForAnything, kAreStars };
  WholeMatch(std::string wanted, Stars stars);

  [[nodiscard]] bool matches(std::string_view text) const;

 private:
  std::vector<std::string> spellings_;  // the given one first
  Stars stars_;
};

// Beyond it only ASCII letters match in either case: RE2's steps grow with the text's length.
inline constexpr std::size_t kFoldedSearchBytesMax = 256;

// A text anywhere, in either case. One thread at a time.
class TextSearch {
 public:
  explicit TextSearch(std::string wanted);

  [[nodiscard]] bool is_in(std::string_view text);

 private:
  [[nodiscard]] bool holds(std::string_view text, std::size_t spellings);

  std::vector<std::string> spellings_;                  // the given one first
  std::vector<std::optional<pattern::Search>> folded_;  // of those with more than ASCII
  bool spans_tokens_;
  std::string lowered_;
};

// JSON Schema's serializers write a zero byte and an id before the JSON.
[[nodiscard]] std::string_view without_schema_id(std::string_view text);

// The object that the text is, or that follows CEE's cookie. Else it is empty. It is not checked.
[[nodiscard]] std::string_view json_object_in(std::string_view text);

}  // namespace moldau::logformat
