#include "sql/internal/decimal.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::sql::internal {
namespace {

// So many digits are gathered in a machine's word before they join a long number.
constexpr std::uint64_t kWordOfDigits = 1'000'000'000'000'000'000;

}  // namespace

Decimal::Units Decimal::with_zeros(Units units, int count) {
  while (count > 0) {
    std::uint64_t factor = 1;
    for (; count > 0 && factor < kWordOfDigits; --count) factor *= 10;
    units *= factor;
  }
  return units;
}

std::optional<Decimal> Decimal::of(const Digits& digits) {
  if (std::max(digits.magnitude, digits.count() - digits.magnitude) > kDecimalDigitsMax) {
    return std::nullopt;
  }
  Units units;
  std::uint64_t word = 0;
  std::uint64_t factor = 1;
  for (const std::string_view part : {digits.high, digits.low}) {
    for (const char digit : part) {
      if (factor == kWordOfDigits)
        units = units * std::exchange(factor, 1) + std::exchange(word, 0);
      word = word * 10 + static_cast<unsigned>(digit - '0');
      factor *= 10;
    }
  }
  units = units.is_zero() ? Units(word) : units * factor + word;
  if (digits.negative) units = -units;
  const auto places = static_cast<int>(digits.count() - digits.magnitude);
  const int scale = std::max(places, scale_of(digits.text));
  return Decimal(with_zeros(std::move(units), scale - places), scale);
}

Decimal Decimal::with_scale(int places_min) const {
  Decimal found(with_zeros(units_, places_min - places_), std::max(places_, places_min));
  for (; found.places_ > places_min && integer_modulus(found.units_, 10U) == 0; --found.places_)
    found.units_ /= 10U;
  return found;
}

bool Decimal::is_within_limit() const {
  return places_ <= kDecimalDigitsMax &&
         (units_.backend().size() <= 2 || abs(units_) < with_zeros(1, kDecimalDigitsMax + places_));
}

std::string Decimal::text(int places_min) const {
  const Units size = abs(units_);
  std::string text =
      size <= UINT64_MAX ? std::to_string(static_cast<std::uint64_t>(size)) : size.str();
  auto places = static_cast<std::size_t>(places_);
  if (text.size() <= places) text.insert(0, places + 1 - text.size(), '0');
  for (; std::cmp_greater(places, places_min) && text.ends_with('0'); --places) text.pop_back();
  for (; std::cmp_less(places, places_min); ++places) text += '0';
  if (places > 0) text.insert(text.size() - places, 1, '.');
  return sign() < 0 ? '-' + text : text;
}

double Decimal::nearest() const {
  if (places_ == 0 && units_ <= INT64_MAX && units_ >= -INT64_MAX) {
    return static_cast<double>(static_cast<std::int64_t>(units_));
  }
  return Digits::of(text(0)).nearest();
}

Decimal Decimal::rounded(int places, Rounding rounding) const {
  if (places >= places_) return *this;
  const Units step = with_zeros(1, places_ - places);
  Units steps;
  Units rest;
  divide_qr(units_, step, steps, rest);
  if ((rounding == Rounding::kHalfAway && abs(rest) * 2 >= step) ||
      (rounding == Rounding::kDown && rest < 0) || (rounding == Rounding::kUp && rest > 0)) {
    steps += sign();
  }
  return {with_zeros(std::move(steps), -places), std::max(places, 0)};
}

Decimal& Decimal::operator+=(const Decimal& other) {
  if (places_ < other.places_) *this = {units_beside(other), other.places_};
  units_ += other.units_beside(*this);
  return *this;
}

Decimal Decimal::operator*(const Decimal& other) const {
  return {units_ * other.units_, places_ + other.places_};
}

Decimal Decimal::operator%(const Decimal& divisor) const {
  ASSERT(divisor.sign() != 0);
  return {units_beside(divisor) % divisor.units_beside(*this), std::max(places_, divisor.places_)};
}

// The digits end if what remains of the divisor without its 2s and 5s divides the number.
std::optional<Decimal> Decimal::exact_quotient(const Decimal& divisor) const {
  ASSERT(divisor.sign() != 0);
  Units rest = abs(divisor.units_);
  const auto twos = static_cast<int>(lsb(rest));
  rest >>= twos;
  int fives = 0;
  for (; integer_modulus(rest, 5U) == 0; ++fives) rest /= 5U;
  if (rest != 1 && units_ % rest != 0) return std::nullopt;
  const int zeros = std::max({twos, fives, divisor.places_ - places_});
  return Decimal(with_zeros(units_, zeros) / divisor.units_, places_ + zeros - divisor.places_)
      .with_scale(0);
}

// One more digit decides a half, and another stands for all that follow it.
Decimal Decimal::quotient_to_round(const Decimal& divisor, int places) const {
  ASSERT(divisor.sign() != 0);
  Units units;
  Units rest;
  divide_qr(with_zeros(units_beside(divisor), places + 1), divisor.units_beside(*this), units,
            rest);
  return {units * 10 + rest.sign() * divisor.sign(), places + 2};
}

double Decimal::nearest_quotient(const Decimal& divisor) const {
  const Decimal above(units_beside(divisor), 0);
  const Decimal below(divisor.units_beside(*this), 0);
  if (abs(above.units_) <= kDoubleIntegerMax && abs(below.units_) <= kDoubleIntegerMax) {
    return above.nearest() / below.nearest();
  }
  // The zeros behind the point are no more than the divisor's digits, of over 3 bits each.
  const auto zeros = static_cast<int>(msb(abs(below.units_)) / 3);
  return quotient_to_round(divisor, zeros + 2 * int{kDoubleDigits}).nearest();
}

}  // namespace moldau::sql::internal
