#include "sql/internal/digits.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include <fmt/core.h>

namespace moldau::sql::internal {
namespace {

// A greater exponent counts as this one.
constexpr std::int64_t kExponentMax = 999'999'999;
// From this one on, a magnitude takes more than one byte of a sort key.
constexpr std::int64_t kFarMagnitude = 31;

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
    found.magnitude = *exponent;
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

int Digits::scale() const {
  const std::size_t point = text.find('.');
  if (point == text.npos) return 0;
  std::string_view rest = text.substr(point + 1);
  const std::int64_t places = std::ssize(take_digits(rest));
  return static_cast<int>(
      std::clamp<std::int64_t>(places - take_exponent(rest).value_or(0), 0, kScaleMax));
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

double Digits::beside_integers() const {
  const double real = nearest();
  if (is_whole() || std::abs(real) > kDoubleIntegerMax / 2 || real != std::trunc(real)) return real;
  const bool fell = static_cast<std::int64_t>(real) == truncated();
  return std::nextafter(real, fell == negative ? -HUGE_VAL : HUGE_VAL);
}

void Digits::append_sort_key(std::string& out) const {
  out += count() == 0 ? '\2' : negative ? '\1' : '\3';
  if (count() == 0) return;
  const std::size_t begin = out.size();
  // Digits of 6 bits, which are neither zero bytes nor letters that a collation folds.
  out +=
      static_cast<char>(1 + kFarMagnitude + std::clamp(magnitude, -kFarMagnitude, kFarMagnitude));
  const std::int64_t raised = magnitude + (std::int64_t{1} << 35);
  for (int shift = 30; shift >= 0 && std::abs(magnitude) >= kFarMagnitude; shift -= 6) {
    out += static_cast<char>(1 + (raised >> shift & 63));
  }
  for (const char digit : high) out += digit;
  for (const char digit : low) out += digit;
  if (!negative) return;
  for (std::size_t at = begin; at < out.size(); ++at) out[at] = static_cast<char>(65 - out[at]);
  out += '~';  // -1 is greater than -1.5
}

std::string_view sort_key_of_count(std::int64_t count, CountKey& key) {
  const char* end = std::to_chars(&key[2], key.end(), count).ptr;
  key[0] = '\3';
  key[1] = static_cast<char>(1 + kFarMagnitude + (end - &key[2]));
  while (end[-1] == '0') --end;
  return {key.data(), end};
}

std::string text_of_real(double real) {
  if (std::isinf(real)) return real > 0 ? "9.0e+999" : "-9.0e+999";
  std::string text = fmt::format("{}", real);
  if (!text.contains('.')) text.insert(std::min(text.find('e'), text.size()), ".0");
  return text;
}

}  // namespace moldau::sql::internal
