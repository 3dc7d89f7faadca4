// A number of JSON, exactly: digits times a power of ten.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::serde::json {

inline constexpr std::size_t kDivisorDigitsMax = 18;

struct Decimal {
  bool negative = false;
  std::string digits;  // with no zero at either end; empty for 0
  std::int64_t exponent = 0;

  // `text` is a number of JSON.
  [[nodiscard]] static Decimal parse(std::string_view text);

  // How many digits stand before the point.
  [[nodiscard]] std::int64_t magnitude() const { return std::ssize(digits) + exponent; }
  [[nodiscard]] bool is_integer() const { return exponent >= 0; }
  [[nodiscard]] std::optional<std::int64_t> as_integer() const;
  // `divisor` is not 0, and has at most kDivisorDigitsMax digits.
  [[nodiscard]] bool is_multiple_of(const Decimal& divisor) const;

  bool operator==(const Decimal&) const = default;
  std::strong_ordering operator<=>(const Decimal& other) const;
};

}  // namespace moldau::serde::json
