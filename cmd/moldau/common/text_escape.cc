#include "cmd/moldau/common/text_escape.h"

#include <algorithm>
#include <optional>

#include "base/bytes.h"
#include "base/control_characters.h"
#include "base/json_text.h"
#include "base/utf8.h"

namespace moldau::cmd {
namespace {

// The compiler makes a few vector instructions of so many comparisons.
constexpr std::size_t kStride = 32;
constexpr unsigned char kDelete = 0x7F;

unsigned char byte_of(char letter) { return static_cast<unsigned char>(letter); }

// How many bytes need no closer look. Those above ASCII do when the text is not UTF-8.
std::size_t plain_prefix(std::string_view text, bool utf8) {
  const unsigned char high = utf8 ? 0xFF : kDelete;
  const auto is_plain = [high](char letter) {
    const unsigned char byte = byte_of(letter);
    return byte <= high && byte != '"' && byte != '\\' && !base::may_begin_control(byte);
  };
  std::size_t at = 0;
  for (; at + kStride <= text.size(); at += kStride) {
    bool plain = true;
    for (std::size_t i = 0; i < kStride; ++i) plain &= is_plain(text[at + i]);
    if (!plain) break;
  }
  while (at < text.size() && is_plain(text[at])) ++at;
  return at;
}

// A single byte when the text does not begin with UTF-8.
std::string_view first_character(std::string_view text) {
  return text.substr(0, std::max(base::utf8_character_bytes(text), 1UZ));
}

// The letter that stands for it behind a backslash, in C and in JSON.
std::optional<char> short_escape(char letter) {
  switch (letter) {
    case '\n':
      return 'n';
    case '\t':
      return 't';
    case '\r':
      return 'r';
    case '\\':
      return '\\';
    default:
      return std::nullopt;
  }
}

bool needs_escape(std::string_view character, Escape escape) {
  const char letter = character[0];
  if (escape == Escape::kTerminal && (letter == '\n' || letter == '\t')) return false;
  if (escape == Escape::kAll && letter == '\\') return true;
  const bool foreign = character.size() == 1 && byte_of(letter) > kDelete;
  return foreign || base::is_control_code(base::code_point(character));
}

}  // namespace

void append_escaped(std::string_view text, Escape escape, std::string& out) {
  if (escape == Escape::kNone) {
    out += text;
    return;
  }
  const bool utf8 = base::is_valid_utf8(text);
  for (;;) {
    const std::size_t plain = plain_prefix(text, utf8);
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) return;
    const std::string_view character = first_character(text);
    text.remove_prefix(character.size());
    if (!needs_escape(character, escape)) {
      out += character;
    } else if (const auto letter = short_escape(character[0])) {
      out += '\\';
      out += *letter;
    } else {
      for (const char& byte : character) out += "\\x" + base::to_hex(base::as_bytes({&byte, 1}));
    }
  }
}

std::string escaped(std::string_view text) {
  std::string out;
  append_escaped(text, Escape::kAll, out);
  return out;
}

std::string printable(std::string_view text) {
  std::string out;
  append_escaped(text, Escape::kLine, out);
  return out;
}

void append_json_string(std::string_view text, std::string& out) {
  base::append_json_string(out, text, base::JsonEscapes::kAllControls);
}

}  // namespace moldau::cmd
