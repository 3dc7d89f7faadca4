// Escapes what JSON must escape, and copies all else in runs.
#include "base/json_text.h"

#include <cstdint>
#include <cstring>

#include "base/utf8.h"

namespace moldau::base {
namespace {

// Whether eight bytes are all printable ASCII other than the quote and the backslash.
bool is_plain_word(const char* bytes) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof word);
  const std::uint64_t special = word | (word - kOnes * ' ') | ((word ^ (kOnes * '"')) - kOnes) |
                                ((word ^ (kOnes * '\\')) - kOnes);
  return (special & (kOnes * 0x80)) == 0;
}

void append_json_escape(std::string& out, unsigned char c) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  constexpr std::string_view kShort = "\"\\\n\r\t";
  constexpr std::string_view kLetters = "\"\\nrt";
  out += '\\';
  if (const std::size_t at = kShort.find(static_cast<char>(c)); at != std::string_view::npos) {
    out += kLetters[at];
    return;
  }
  out += "u00";
  out += kDigits[c >> 4];
  out += kDigits[c & 15];
}

}  // namespace

bool append_json_string(std::string& out, std::string_view bytes) {
  bool exact = true;
  out += '"';
  std::size_t copied = 0;
  for (std::size_t at = 0; at < bytes.size();) {
    if (bytes.size() - at >= sizeof(std::uint64_t) && is_plain_word(bytes.data() + at)) {
      at += sizeof(std::uint64_t);
      continue;
    }
    const auto c = static_cast<unsigned char>(bytes[at]);
    std::size_t plain = c >= ' ' && c != '"' && c != '\\' ? 1 : 0;
    if (c >= 0x80) plain = utf8_character_bytes(bytes.substr(at));
    at += plain;
    if (plain > 0) continue;
    out += bytes.substr(copied, at - copied);
    copied = ++at;
    if (c < 0x80) {
      append_json_escape(out, c);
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
