#include "config/internal/java_numbers.h"

#include <array>
#include <charconv>
#include <cstdlib>
#include <string>

#include "base/number_text.h"
#include "base/utf8.h"

namespace moldau::config::internal {
namespace {

// The digit zero of each script in Unicode's basic plane. Java looks at single UTF-16 units.
constexpr std::array<std::uint32_t, 37> kDigitZeros = {
    0x0030, 0x0660, 0x06f0, 0x07c0, 0x0966, 0x09e6, 0x0a66, 0x0ae6, 0x0b66, 0x0be6,
    0x0c66, 0x0ce6, 0x0d66, 0x0de6, 0x0e50, 0x0ed0, 0x0f20, 0x1040, 0x1090, 0x17e0,
    0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40, 0x1c50, 0xa620,
    0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10};

// Takes one character off the text. Nothing when it is no digit.
std::optional<char> take_digit(std::string_view& text) {
  const std::size_t bytes = base::utf8_character_bytes(text);
  if (bytes == 0) return std::nullopt;
  const std::uint32_t code = base::code_point(text);
  text.remove_prefix(bytes);
  for (const std::uint32_t zero : kDigitZeros) {
    if (code >= zero && code < zero + 10) return static_cast<char>('0' + (code - zero));
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::int64_t> parse_java_long(std::string_view text) {
  std::string ascii = text.starts_with('-') ? "-" : "";
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  while (!text.empty()) {
    const auto digit = take_digit(text);
    if (!digit) return std::nullopt;
    ascii += *digit;
  }
  return base::parse_integer(ascii);
}

std::optional<double> parse_java_double(std::string_view text) {
  constexpr auto kNone = std::string_view::npos;
  if (text.empty() || text.find_first_of(" \t\n\v\f\r") != kNone) return std::nullopt;
  // Without the binary exponent, a final d or f would be a hexadecimal digit.
  if (text.find_first_of("xX") != kNone && text.find_first_of("pP") == kNone) return std::nullopt;
  // Unlike from_chars, strtod rounds what is out of range to zero or infinity, as Java does.
  const std::string terminated(text);
  char* end = nullptr;
  const double number = std::strtod(terminated.c_str(), &end);
  const auto used = static_cast<std::size_t>(end - terminated.c_str());
  const std::string_view suffix = text.substr(used);
  const bool known = suffix.empty() || (suffix.size() == 1 && suffix.find_first_of("dDfF") == 0);
  return used > 0 && known ? std::optional(number) : std::nullopt;
}

}  // namespace moldau::config::internal
