#include "base/utf8.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <iterator>

#include <boost/nowide/utf/utf.hpp>

namespace moldau::base {
namespace {

using Utf8 = boost::nowide::utf::utf_traits<char>;
using boost::nowide::utf::is_valid_codepoint;

}  // namespace

std::size_t utf8_character_bytes(std::string_view text) {
  const char* at = text.begin();
  if (!is_valid_codepoint(Utf8::decode(at, text.end()))) return 0;
  return static_cast<std::size_t>(at - text.begin());
}

char32_t code_point(std::string_view text) {
  const char* at = text.begin();
  const char32_t code = Utf8::decode(at, text.end());
  return is_valid_codepoint(code) ? code : U'\ufffd';
}

void append_utf8(std::string& text, char32_t code) { Utf8::encode(code, std::back_inserter(text)); }

bool is_valid_utf8(std::string_view text) {
  // Most text is ASCII, and the compiler turns this loop into a few vector instructions.
  unsigned char bits = 0;
  for (const char c : text) bits |= static_cast<unsigned char>(c);
  return bits < 0x80 || valid_utf8_bytes(text) == text.size();
}

std::size_t valid_utf8_bytes(std::string_view text) {
  constexpr std::uint64_t kHighBits = 0x8080'8080'8080'8080;
  for (const char* at = text.begin(); at != text.end();) {
    std::uint64_t eight = kHighBits;
    if (text.end() - at >= 8) std::memcpy(&eight, at, sizeof eight);
    if ((eight & kHighBits) == 0) {
      at += sizeof eight;
      continue;
    }
    const auto whole = static_cast<std::size_t>(at - text.begin());
    if (!is_valid_codepoint(Utf8::decode(at, text.end()))) return whole;
  }
  return text.size();
}

std::string with_valid_utf8(std::string_view text) {
  std::string valid;
  for (;;) {
    const std::size_t whole = valid_utf8_bytes(text);
    valid += text.substr(0, whole);
    if (whole == text.size()) return valid;
    valid += kUtf8Replacement;
    text.remove_prefix(whole + 1);
  }
}

std::size_t utf8_length(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](char byte) { return Utf8::is_lead(byte); }));
}

std::string_view utf8_prefix(std::string_view text, std::size_t size) {
  constexpr std::size_t kFollowingBytesMax = 3;
  if (size >= text.size()) return text;
  for (std::size_t back = 0; back <= std::min(size, kFollowingBytesMax); ++back) {
    if (Utf8::is_lead(text[size - back])) return text.substr(0, size - back);
  }
  return text.substr(0, size);
}

std::string latin1_to_utf8(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) append_utf8(text, static_cast<unsigned char>(c));
  return text;
}

std::optional<std::string> utf8_to_latin1(std::string_view text) {
  std::string bytes;
  for (const char* at = text.begin(); at != text.end();) {
    const char32_t code = Utf8::decode(at, text.end());
    if (code > 0xff) return std::nullopt;
    bytes += static_cast<char>(code);
  }
  return bytes;
}

}  // namespace moldau::base
