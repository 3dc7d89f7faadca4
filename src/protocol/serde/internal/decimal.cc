#include "serde/internal/decimal.h"

#include <algorithm>
#include <charconv>

namespace moldau::serde::json {

Decimal Decimal::parse(std::string_view text) {
  constexpr std::int64_t kExponentMax = std::int64_t{1} << 40;
  Decimal number{.negative = text.starts_with('-')};
  bool in_fraction = false;
  std::size_t at = number.negative ? 1 : 0;
  for (; at < text.size() && text[at] != 'e' && text[at] != 'E'; ++at) {
    if (text[at] == '.') {
      in_fraction = true;
      continue;
    }
    if (in_fraction) --number.exponent;
    if (text[at] != '0' || !number.digits.empty()) number.digits += text[at];
  }
  if (number.digits.empty()) return {};
  std::int64_t power = 0;
  for (const char c : text.substr(at)) {
    if (c >= '0' && c <= '9') power = std::min(power * 10 + (c - '0'), kExponentMax);
  }
  number.exponent += text.substr(at).contains('-') ? -power : power;
  for (; number.digits.back() == '0'; ++number.exponent) number.digits.pop_back();
  return number;
}

std::optional<std::int64_t> Decimal::as_integer() const {
  if (!is_integer() || magnitude() > 19) return std::nullopt;
  const std::string text =
      (negative ? "-0" : "0") + digits + std::string(static_cast<std::size_t>(exponent), '0');
  std::int64_t value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) return {};
  return value;
}

bool Decimal::is_multiple_of(const Decimal& divisor) const {
  if (digits.empty()) return true;
  if (exponent < divisor.exponent) return false;
  std::uint64_t modulus = 0;
  for (const char c : divisor.digits) modulus = modulus * 10 + static_cast<unsigned>(c - '0');
  std::uint64_t rest = 0;
  for (const char c : digits) rest = (rest * 10 + static_cast<unsigned>(c - '0')) % modulus;
  // The modulus has fewer than 64 factors of 2 or 5, so further zeros change nothing.
  const std::int64_t zeros = std::min<std::int64_t>(exponent - divisor.exponent, 64);
  for (std::int64_t i = 0; i < zeros && rest != 0; ++i) rest = rest * 10 % modulus;
  return rest == 0;
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  const auto sign = [](const Decimal& d) { return d.digits.empty() ? 0 : d.negative ? -1 : 1; };
  if (sign(*this) != sign(other)) return sign(*this) <=> sign(other);
  const auto size = magnitude() != other.magnitude() ? magnitude() <=> other.magnitude()
                                                     : digits <=> other.digits;
  return negative ? 0 <=> size : size;
}

}  // namespace moldau::serde::json
