#include "base/json_escapes.h"

#include <array>
#include <cstdint>
#include <optional>

#include <boost/nowide/utf/utf.hpp>

#include "base/number_text.h"
#include "base/utf8.h"

namespace moldau::base {
namespace {

constexpr std::size_t kUnitEscapeBytes = 6;

// Of \uXXXX at the start of the text.
std::optional<std::uint16_t> escaped_unit(std::string_view text) {
  if (text.size() < kUnitEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  return parse_integer<std::uint16_t, 16>(text.substr(2, kUnitEscapeBytes - 2));
}

}  // namespace

std::size_t append_json_escape(std::string& out, std::string_view text) {
  const std::optional<std::uint16_t> unit = escaped_unit(text);
  if (!unit) {
    const std::size_t at =
        text.size() < 2 ? text.npos : std::string_view("\"\\/bfnrt").find(text[1]);
    out += at == text.npos ? '\\' : "\"\\/\b\f\n\r\t"[at];
    return at == text.npos ? 1 : 2;
  }
  namespace utf = boost::nowide::utf;
  const std::array units{*unit, escaped_unit(text.substr(kUnitEscapeBytes)).value_or(0)};
  const std::uint16_t* at = units.begin();
  const char32_t code = utf::utf_traits<char16_t>::decode(at, units.end());
  if (!utf::is_valid_codepoint(code)) {
    out += kUtf8Replacement;
    return kUnitEscapeBytes;
  }
  append_utf8(out, code);
  return static_cast<std::size_t>(at - units.begin()) * kUnitEscapeBytes;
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
