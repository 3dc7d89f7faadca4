#include "base/hex_text.h"

#include "base/number_text.h"

namespace moldau::base {
namespace {

std::optional<char> take_hex_byte(std::string_view& text) {
  const auto byte = parse_integer<std::uint8_t, 16>(text.substr(0, 2));
  if (!byte || text.size() < 2) return std::nullopt;
  text.remove_prefix(2);
  return static_cast<char>(*byte);
}

}  // namespace

std::optional<std::string> bytes_of_hex(std::string_view digits) {
  std::string bytes;
  while (const auto byte = take_hex_byte(digits)) bytes += *byte;
  if (!digits.empty()) return std::nullopt;
  return bytes;
}

PercentDecoded percent_decode(std::string_view text, Plus plus) {
  PercentDecoded decoded;
  while (!text.empty()) {
    const char one = text.front();
    text.remove_prefix(1);
    if (one == '%') {
      const std::optional<char> byte = take_hex_byte(text);
      decoded.text += byte.value_or(one);
      decoded.well_formed = decoded.well_formed && byte.has_value();
    } else {
      decoded.text += one == '+' && plus == Plus::kIsSpace ? ' ' : one;
    }
  }
  return decoded;
}

}  // namespace moldau::base
