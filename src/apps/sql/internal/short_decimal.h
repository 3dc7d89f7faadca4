// A decimal whose digits fit 64 bits, as those of most amounts do. A scan is twice as fast with it
// as with Decimal. Wherever a function here returns nullopt, the caller falls back on Decimal.
// Pure.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::sql::internal {

struct ShortDecimal {
  static constexpr int kPlacesMax = 18;
  using Letters = std::array<char, 24>;

  std::int64_t units = 0;
  int places = 0;

  // Parses digits with an optional minus and an optional point, which a digit must follow.
  // Returns nullopt for any other text, and for one that is too long.
  [[nodiscard]] static std::optional<ShortDecimal> of(std::string_view text) {
    const bool negative = text.starts_with('-');
    if (negative) text.remove_prefix(1);
    if (text.empty() || text.size() > kPlacesMax) return std::nullopt;
    ShortDecimal found;
    auto behind = static_cast<int>(text.size());
    for (const char one : text) {
      --behind;
      if (one >= '0' && one <= '9') {
        found.units = found.units * 10 + (one - '0');
      } else if (one == '.' && found.places == 0 && behind > 0) {
        found.places = behind;
      } else {
        return std::nullopt;
      }
    }
    if (negative) found.units = -found.units;
    return found;
  }

  // Applies one of + - * %, or divides for any other operator. Returns nullopt if the result does
  // not fit, as a quotient with infinitely many digits never does, or if a divisor is not above 0.
  [[nodiscard, gnu::always_inline]] std::optional<ShortDecimal> computed(char operation,
                                                                         ShortDecimal other) const {
    ShortDecimal result = *this;
    bool fits = true;
    if (operation == '*') {
      result.places += other.places;
      fits = !__builtin_mul_overflow(units, other.units, &result.units);
    } else if (const int zeros = operation == '/' ? other.zeros_behind_one() : -1;
               zeros >= other.places) {
      result.places += zeros - other.places;
      for (; result.places > 0 && result.units % 10 == 0; --result.places) result.units /= 10;
    } else if (!result.widen(other.places) || !other.widen(places)) {
      fits = false;
    } else if (operation == '+') {
      fits = !__builtin_add_overflow(result.units, other.units, &result.units);
    } else if (operation == '-') {
      fits = !__builtin_sub_overflow(result.units, other.units, &result.units);
    } else if (other.units <= 0) {
      fits = false;
    } else if (operation == '%') {
      result.units %= other.units;
    } else {
      result.places = 0;
      while (fits && result.units % other.units != 0) fits = result.widen(result.places + 1);
      result.units /= other.units;
    }
    return fits && result.places <= kPlacesMax ? std::optional(result) : std::nullopt;
  }

  // Returns the nearest double to a quotient that has infinitely many digits. Returns nullopt for
  // any other quotient, for operands that are too large, and for a divisor that is not above 0.
  [[nodiscard]] std::optional<double> endless_quotient(ShortDecimal divisor) const {
    ShortDecimal above = *this;
    if (divisor.units <= 0 || !above.widen(divisor.places) || !divisor.widen(places))
      return std::nullopt;
    std::int64_t rest =
        divisor.units >> std::countr_zero(static_cast<std::uint64_t>(divisor.units));
    while (rest % 5 == 0) rest /= 5;
    const auto a = static_cast<double>(above.units);
    const auto b = static_cast<double>(divisor.units);
    if (rest == 1 || above.units % rest == 0 || a >= 0x1p52 || a <= -0x1p52 || b >= 0x1p52)
      return std::nullopt;
    return a / b;
  }

  // Returns a quotient that can be rounded to `wanted` places: see Decimal::quotient_to_round().
  [[nodiscard]] std::optional<ShortDecimal> quotient_to_round(ShortDecimal divisor,
                                                              int wanted) const {
    ShortDecimal result = *this;
    if (divisor.units <= 0 || wanted + 2 > kPlacesMax || !divisor.widen(places) ||
        !result.widen(divisor.places + wanted + 2)) {
      return std::nullopt;
    }
    const std::int64_t tenth = result.units / 10;
    const std::int64_t rest = tenth % divisor.units;
    return ShortDecimal{tenth / divisor.units * 10 + (rest > 0) - (rest < 0), wanted + 2};
  }

  // Rounds to `wanted` places. A half rounds away from zero.
  [[nodiscard]] ShortDecimal rounded(int wanted) const {
    ShortDecimal result = *this;
    std::int64_t dropped = 0;
    for (; result.places > wanted; --result.places, result.units /= 10) dropped = result.units % 10;
    result.units += dropped / 5;
    return result;
  }

  // Formats the number with at least one decimal place. The result points into `letters`.
  // `shortest` drops trailing zeros.
  [[nodiscard]] std::string_view text(Letters& letters, bool shortest) const {
    auto size = static_cast<std::uint64_t>(units);
    if (units < 0) size = 0 - size;
    int left = places;
    for (; shortest && left > 0 && size % 10 == 0; --left) size /= 10;
    char* at = letters.end();
    if (left == 0) *--at = '0';
    for (; left >= 0 || size > 0; --left, size /= 10) {
      if (left == 0) *--at = '.';
      *--at = static_cast<char>('0' + size % 10);
    }
    if (units < 0) *--at = '-';
    return {at, letters.end()};
  }

 private:
  // Returns n if `units` is 10 to the power of n, and -1 otherwise. Dividing by such a number needs
  // no division instruction.
  [[nodiscard]] int zeros_behind_one() const {
    int zeros = 0;
    std::int64_t rest = units;
    for (; rest >= 10 && rest % 10 == 0; rest /= 10) ++zeros;
    return rest == 1 ? zeros : -1;
  }

  bool widen(int wanted) {
    for (; places < wanted; ++places) {
      if (__builtin_mul_overflow(units, 10, &units)) return false;
    }
    return true;
  }
};

}  // namespace moldau::sql::internal
