// Exact arithmetic on decimals. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <boost/multiprecision/cpp_int.hpp>

#include "sql/internal/digits.h"
#include "sql/internal/short_decimal.h"

namespace moldau::sql::internal {

// The most digits that a decimal may have on each side of the point. A double has up to 309 before
// it and 324 after it.
inline constexpr int kDecimalDigitsMax = 400;

enum class Rounding : std::uint8_t { kHalfAway, kTowardZero, kDown, kUp };

class Decimal {
 public:
  Decimal() = default;
  explicit Decimal(std::int64_t integer) : units_(integer) {}
  explicit Decimal(ShortDecimal number) : units_(number.units), places_(number.places) {}
  // Returns nullopt if the number has more digits than kDecimalDigitsMax allows.
  [[nodiscard]] static std::optional<Decimal> of(const Digits& digits);

  [[nodiscard]] int sign() const { return units_.sign(); }
  [[nodiscard]] int places() const { return places_; }
  [[nodiscard]] bool is_within_limit() const;
  // Formats the number with at least `places_min` decimal places, and no further trailing zeros.
  [[nodiscard]] std::string text(int places_min) const;
  [[nodiscard]] Decimal with_scale(int places_min) const;
  [[nodiscard]] double nearest() const;
  [[nodiscard]] Decimal rounded(int places, Rounding rounding) const;

  Decimal& operator+=(const Decimal& other);
  [[nodiscard]] Decimal operator-() const { return {-units_, places_}; }
  [[nodiscard]] Decimal operator-(const Decimal& other) const { return -other += *this; }
  [[nodiscard]] Decimal operator*(const Decimal& other) const;
  [[nodiscard]] bool operator<(const Decimal& other) const { return (*this - other).sign() < 0; }

  // In this and the following divisions, the divisor must not be 0.
  [[nodiscard]] Decimal operator%(const Decimal& divisor) const;
  // Returns the quotient, or nullopt if it has infinitely many digits.
  [[nodiscard]] std::optional<Decimal> exact_quotient(const Decimal& divisor) const;
  // Returns a quotient that is precise enough to be rounded: rounding it to `places` or fewer gives
  // the same result as rounding the true quotient.
  [[nodiscard]] Decimal quotient_to_round(const Decimal& divisor, int places) const;
  [[nodiscard]] double nearest_quotient(const Decimal& divisor) const;

 private:
  using Units = boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>,
                                              boost::multiprecision::et_off>;

  Decimal(Units units, int places) : units_(std::move(units)), places_(places) {}
  // Multiplies `units` by 10 to the power of `count`. A count below 1 changes nothing.
  [[nodiscard]] static Units with_zeros(Units units, int count);
  [[nodiscard]] Units units_beside(const Decimal& other) const {
    return with_zeros(units_, other.places_ - places_);
  }

  Units units_;
  int places_ = 0;  // not negative
};

}  // namespace moldau::sql::internal
