// Exact arithmetic on decimals. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <boost/multiprecision/cpp_int.hpp>

#include "sql/internal/digits.h"
#include "sql/internal/short_decimal.h"

namespace moldau::sql::internal {

// On each side of the point. A double has up to 309 and 324.
inline constexpr int kDecimalDigitsMax = 400;

enum class Rounding : std::uint8_t { kHalfAway, kTowardZero, kDown, kUp };

class Decimal {
 public:
  Decimal() = default;
  explicit Decimal(std::int64_t integer) : units_(integer) {}
  explicit Decimal(ShortDecimal number) : units_(number.units), places_(number.places) {}
  // Nothing beyond kDecimalDigitsMax.
  [[nodiscard]] static std::optional<Decimal> of(const Digits& digits);

  [[nodiscard]] int sign() const { return units_.sign(); }
  [[nodiscard]] int places() const { return places_; }
  [[nodiscard]] bool is_within_limit() const;
  // With no zeros at its end but those that fill `places_min`.
  [[nodiscard]] std::string text(int places_min) const;
  [[nodiscard]] Decimal with_scale(int places_min) const;
  [[nodiscard]] double nearest() const;
  [[nodiscard]] Decimal rounded(int places, Rounding rounding) const;

  Decimal& operator+=(const Decimal& other);
  [[nodiscard]] Decimal operator-() const { return {-units_, places_}; }
  [[nodiscard]] Decimal operator-(const Decimal& other) const { return -other += *this; }
  [[nodiscard]] Decimal operator*(const Decimal& other) const;
  [[nodiscard]] bool operator<(const Decimal& other) const { return (*this - other).sign() < 0; }

  // No divisor may be 0.
  [[nodiscard]] Decimal operator%(const Decimal& divisor) const;
  // Nothing if its digits have no end.
  [[nodiscard]] std::optional<Decimal> exact_quotient(const Decimal& divisor) const;
  // Rounded to `places` or fewer, it gives what the true quotient would.
  [[nodiscard]] Decimal quotient_to_round(const Decimal& divisor, int places) const;
  [[nodiscard]] double nearest_quotient(const Decimal& divisor) const;

 private:
  using Units = boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>,
                                              boost::multiprecision::et_off>;

  Decimal(Units units, int places) : units_(std::move(units)), places_(places) {}
  // Unchanged for a count below 1.
  [[nodiscard]] static Units with_zeros(Units units, int count);
  [[nodiscard]] Units units_beside(const Decimal& other) const {
    return with_zeros(units_, other.places_ - places_);
  }

  Units units_;
  int places_ = 0;  // not negative
};

}  // namespace moldau::sql::internal
