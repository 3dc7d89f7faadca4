// Escapes what JSON must escape, and copies all else in runs.
#include "base/json_text.h"

#include <cstdint>
#include <cstring>

#include "base/control_characters.h"
#include "base/utf8.h"

namespace moldau::base {
namespace {

// Whether eight bytes are all printable ASCII other than the quote and the backslash.
bool is_plain_word(const char* bytes) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof word);
  const std::uint64_t special = word | (word + kOnes) | (word - kOnes * ' ') |
                                ((word ^ (kOnes * '"')) - kOnes) |
                                ((word ^ (kOnes * '\\')) - kOnes);
  return (special & (kOnes * 0x80)) == 0;
}

bool needs_json_escape(std::string_view character, JsonEscapes escapes) {
  const auto first = static_cast<unsigned char>(character[0]);
  if (first < 0x7f) return first < ' ' || first == '"' || first == '\\';
  return escapes == JsonEscapes::kAllControls && may_begin_control(first) &&
         is_control_code(code_point(character));
}

void append_json_escape(std::string& out, char32_t c, JsonEscapes escapes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  constexpr std::string_view kShort = "\"\\\n\r\t";
  constexpr std::string_view kLetters = "\"\\nrt";
  out += '\\';
  const std::size_t at = c < 0x80 ? kShort.find(static_cast<char>(c)) : std::string_view::npos;
  if (at != std::string_view::npos && (c >= ' ' || escapes != JsonEscapes::kNeededAsNumbers)) {
    out += kLetters[at];
    return;
  }
  out += 'u';
  for (int shift = 12; shift >= 0; shift -= 4) out += kDigits[c >> shift & 15];
}

}  // namespace

bool append_json_string(std::string& out, std::string_view bytes, JsonEscapes escapes) {
  bool exact = true;
  out += '"';
  std::size_t copied = 0;
  for (std::size_t at = 0; at < bytes.size();) {
    if (bytes.size() - at >= sizeof(std::uint64_t) && is_plain_word(bytes.data() + at)) {
      at += sizeof(std::uint64_t);
      continue;
    }
    const auto c = static_cast<unsigned char>(bytes[at]);
    const std::size_t size = c < 0x80 ? 1 : utf8_character_bytes(bytes.substr(at));
    if (size > 0 && !needs_json_escape(bytes.substr(at, size), escapes)) {
      at += size;
      continue;
    }
    out += bytes.substr(copied, at - copied);
    at += size > 0 ? size : 1;
    copied = at;
    if (size > 0) {
      append_json_escape(out, code_point(bytes.substr(at - size, size)), escapes);
    } else {
      out += kUtf8Replacement;
      exact = false;
    }
  }
  out += bytes.substr(copied);
  out += '"';
  return exact;
}

}  // namespace moldau::base
