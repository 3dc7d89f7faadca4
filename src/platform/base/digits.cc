#include "base/digits.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

namespace moldau::base {
namespace {

std::string_view take_digits(std::string_view& text) {
  std::size_t size = 0;
  while (size < text.size() && text[size] >= '0' && text[size] <= '9') ++size;
  const std::string_view digits(text.data(), size);
  text.remove_prefix(size);
  return digits;
}

void skip_white_space(std::string_view& text) {
  while (!text.empty() && (text[0] == ' ' || (text[0] >= '\t' && text[0] <= '\r'))) {
    text.remove_prefix(1);
  }
}

// True for a minus.
bool take_sign(std::string_view& text) {
  const bool minus = text.starts_with('-');
  if (minus || text.starts_with('+')) text.remove_prefix(1);
  return minus;
}

std::optional<std::int64_t> take_exponent(std::string_view& text) {
  if (!text.starts_with('e') && !text.starts_with('E')) return std::nullopt;
  std::string_view rest = text.substr(1);
  const bool minus = take_sign(rest);
  const std::string_view digits = take_digits(rest);
  if (digits.empty()) return std::nullopt;
  text = rest;
  std::int64_t exponent = 0;
  for (const char digit : digits) exponent = std::min(exponent * 10 + (digit - '0'), kExponentMax);
  return minus ? -exponent : exponent;
}

}  // namespace

Digits Digits::of(std::string_view text) {
  skip_white_space(text);
  const char* begin = text.data() + (text.starts_with('+') ? 1 : 0);
  Digits found{.negative = take_sign(text)};
  found.high = take_digits(text);
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    found.low = take_digits(text);
    found.integer = false;
  }
  if (found.count() == 0) return {.text = "0"};
  if (const std::optional<std::int64_t> exponent = take_exponent(text)) {
    found.magnitude = found.exponent = *exponent;
    found.integer = false;
  }
  found.text = {begin, text.data()};
  skip_white_space(text);
  found.complete = text.empty();
  while (found.high.starts_with('0')) found.high.remove_prefix(1);
  found.magnitude += std::ssize(found.high);
  while (found.low.ends_with('0')) found.low.remove_suffix(1);
  while (found.low.empty() && found.high.ends_with('0')) found.high.remove_suffix(1);
  for (; found.high.empty() && found.low.starts_with('0'); --found.magnitude) {
    found.low.remove_prefix(1);
  }
  if (found.count() == 0) found.magnitude = 0;
  return found;
}

std::int64_t places_of(std::string_view number) {
  const std::size_t point = number.find('.');
  if (point == number.npos) return 0;
  std::string_view rest = number.substr(point + 1);
  const std::int64_t places = std::ssize(take_digits(rest));
  return places - take_exponent(rest).value_or(0);
}

bool Digits::fits_double() const {
  return count() <= kDoubleDigits &&
         std::abs(magnitude) < -std::numeric_limits<double>::min_exponent10;
}

bool Digits::rounds_away() const {
  if (magnitude < 0 || is_whole()) return false;
  const auto at = static_cast<std::size_t>(magnitude);
  return (at < high.size() ? high[at] : low[at - high.size()]) >= '5';
}

std::optional<std::int64_t> Digits::truncated() const {
  if (magnitude > std::numeric_limits<std::uint64_t>::digits10) return std::nullopt;
  std::uint64_t size = 0;
  std::int64_t wanted = magnitude;
  for (const std::string_view part : {high, low}) {
    for (const char digit : part) {
      if (wanted-- > 0) size = size * 10 + static_cast<unsigned>(digit - '0');
    }
  }
  for (; wanted > 0; --wanted) size *= 10;
  if (size > std::uint64_t{INT64_MAX} + (negative ? 1 : 0)) return std::nullopt;
  return static_cast<std::int64_t>(negative ? 0 - size : size);
}

double Digits::nearest() const {
  double real = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), real).ec == std::errc()) return real;
  return std::copysign(magnitude > 0 ? HUGE_VAL : 0.0, negative ? -1.0 : 1.0);
}

Decimal Decimal::of(const Digits& number) {
  Decimal found{.negative = number.negative && number.count() > 0,
                .exponent = number.magnitude - number.count()};
  found.digits.append(number.high).append(number.low);
  return found;
}

std::optional<std::int64_t> Decimal::as_integer() const {
  if (!is_integer()) return std::nullopt;
  return Digits{.high = digits, .magnitude = magnitude(), .negative = negative}.truncated();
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

}  // namespace moldau::base
