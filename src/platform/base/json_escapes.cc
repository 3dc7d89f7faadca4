#include "base/json_escapes.h"

#include <cstdint>
#include <optional>

#include "base/number_text.h"
#include "base/utf8.h"

namespace moldau::base {
namespace {

constexpr std::size_t kUnitEscapeBytes = 6;

// Of \uXXXX at the start of the text.
std::optional<std::uint32_t> escaped_unit(std::string_view text) {
  if (text.size() < kUnitEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  return parse_integer<std::uint32_t, 16>(text.substr(2, kUnitEscapeBytes - 2));
}

void append_code_point(std::string& out, std::uint32_t code) {
  if (code < 0x80) {
    out += static_cast<char>(code);
    return;
  }
  const unsigned following = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>((0xFF80U >> following) | (code >> (6 * following)));
  for (unsigned i = following; i-- > 0;) {
    out += static_cast<char>(0x80 | ((code >> (6 * i)) & 0x3F));
  }
}

}  // namespace

std::size_t append_json_escape(std::string& out, std::string_view text) {
  const std::optional<std::uint32_t> unit = escaped_unit(text);
  if (!unit) {
    const std::size_t at =
        text.size() < 2 ? text.npos : std::string_view("\"\\/bfnrt").find(text[1]);
    out += at == text.npos ? '\\' : "\"\\/\b\f\n\r\t"[at];
    return at == text.npos ? 1 : 2;
  }
  if (*unit < 0xD800 || *unit > 0xDFFF) {
    append_code_point(out, *unit);
    return kUnitEscapeBytes;
  }
  const std::uint32_t low = escaped_unit(text.substr(kUnitEscapeBytes)).value_or(0);
  if (*unit > 0xDBFF || low < 0xDC00 || low > 0xDFFF) {
    out += kUtf8Replacement;
    return kUnitEscapeBytes;
  }
  append_code_point(out, 0x10000 + ((*unit - 0xD800) << 10) + (low - 0xDC00));
  return 2 * kUnitEscapeBytes;
}

void append_json_unescaped(std::string& out, std::string_view text) {
  for (std::size_t at = text.find('\\'); at != text.npos; at = text.find('\\')) {
    out += text.substr(0, at);
    text.remove_prefix(at);
    text.remove_prefix(append_json_escape(out, text));
  }
  out += text;
}

}  // namespace moldau::base
