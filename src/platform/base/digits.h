// Decimal numbers of any length, so that neither a 64-bit id nor an amount is rounded.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::base {

// A decimal with at most this many digits survives the conversion to a double and back.
inline constexpr std::int64_t kDoubleDigits = 15;
// A greater exponent is clamped to this one. Do not change it: it affects which stored schemas
// count as identical.
inline constexpr std::int64_t kExponentMax = std::int64_t{1} << 40;
inline constexpr std::size_t kDivisorDigitsMax = 18;

// A number as it is written. It points into its text, and allocates nothing.
struct Digits {
  std::string_view text;  // the number's text, without white space and a leading +
  // The digits before and behind the point. Together they have no 0 at either end.
  std::string_view high;
  std::string_view low;
  std::int64_t magnitude = 0;  // the value is 0.DIGITS times 10 to this power
  std::int64_t exponent = 0;   // the exponent after the e, or 0
  bool negative = false;
  bool integer = true;    // it has neither point nor exponent
  bool complete = false;  // the text was a number and nothing else

  // Parses the number at the start of the text. As in SQLite, the result is 0 if there is none.
  [[nodiscard]] static Digits of(std::string_view text);

  [[nodiscard]] std::int64_t count() const { return std::ssize(high) + std::ssize(low); }
  [[nodiscard]] bool is_whole() const { return count() <= magnitude; }
  [[nodiscard]] bool fits_double() const;
  // Whether the number's fraction is a half or more, so that it rounds away from zero.
  [[nodiscard]] bool rounds_away() const;
  // Returns the integer part, or nullopt if it does not fit 64 bits.
  [[nodiscard]] std::optional<std::int64_t> truncated() const;
  [[nodiscard]] double nearest() const;
};

// Returns the number of digits after the point, including trailing zeros, minus the exponent. It is
// 0 for a number without a point.
[[nodiscard]] std::int64_t places_of(std::string_view number);

// The number `digits` times 10 to the power of `exponent`. Each value has exactly one
// representation. Unlike Digits, it owns its digits.
struct Decimal {
  bool negative = false;
  std::string digits;  // with no zero at either end; empty for 0
  std::int64_t exponent = 0;

  [[nodiscard]] static Decimal of(const Digits& number);
  [[nodiscard]] static Decimal parse(std::string_view text) { return of(Digits::of(text)); }

  // How many digits stand before the point.
  [[nodiscard]] std::int64_t magnitude() const { return std::ssize(digits) + exponent; }
  [[nodiscard]] bool is_integer() const { return exponent >= 0; }
  [[nodiscard]] std::optional<std::int64_t> as_integer() const;
  // `divisor` must not be 0, and may have at most kDivisorDigitsMax digits.
  [[nodiscard]] bool is_multiple_of(const Decimal& divisor) const;

  bool operator==(const Decimal&) const = default;
  std::strong_ordering operator<=>(const Decimal& other) const;
};

}  // namespace moldau::base
