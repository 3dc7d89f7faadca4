#include "sql/internal/digits.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include <fmt/core.h>

namespace moldau::sql::internal {
namespace {

// From this one on, a magnitude takes more than one byte of a sort key.
constexpr std::int64_t kFarMagnitude = 31;

}  // namespace

double beside_integers(const Digits& number) {
  const double real = number.nearest();
  if (number.is_whole() || std::abs(real) > kDoubleIntegerMax / 2 || real != std::trunc(real))
    return real;
  const bool fell = static_cast<std::int64_t>(real) == number.truncated();
  return std::nextafter(real, fell == number.negative ? -HUGE_VAL : HUGE_VAL);
}

void append_sort_key(std::string& out, const Digits& number) {
  out += number.count() == 0 ? '\2' : number.negative ? '\1' : '\3';
  if (number.count() == 0) return;
  const std::size_t begin = out.size();
  const std::int64_t magnitude = number.magnitude;
  // Digits of 6 bits, which are neither zero bytes nor letters that a collation folds.
  out +=
      static_cast<char>(1 + kFarMagnitude + std::clamp(magnitude, -kFarMagnitude, kFarMagnitude));
  const std::int64_t raised = magnitude + 2 * base::kExponentMax;
  static_assert(4 * base::kExponentMax == std::int64_t{64} << 36);
  for (int shift = 36; shift >= 0 && std::abs(magnitude) >= kFarMagnitude; shift -= 6) {
    out += static_cast<char>(1 + (raised >> shift & 63));
  }
  for (const char digit : number.high) out += digit;
  for (const char digit : number.low) out += digit;
  if (!number.negative) return;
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
