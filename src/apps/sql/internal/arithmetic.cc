#include "sql/internal/arithmetic.h"

#include <algorithm>
#include <cmath>

#include "base/result.h"
#include "sql/internal/time_units.h"

namespace moldau::sql::internal {
namespace {

constexpr std::string_view kIsBeyondDecimals =
    "has over 400 digits before or behind its point, and is rounded to a double";
static_assert(kDecimalDigitsMax == 400);
// A quotient without end is a double, as in other databases. From here on, a double cannot tell
// two hundredths apart.
constexpr double kCentlessDoubleMin = 0x1p46;

double computed_real(double a, char operation, double b) {
  if (operation == '+' || operation == '-') return operation == '+' ? a + b : a - b;
  return operation == '*' ? a * b : operation == '%' ? std::fmod(a, b) : a / b;
}

Number real_number(double real) { return {.type = Number::Type::kReal, .real = real}; }

int places_in(sqlite3_value* value) {
  return static_cast<int>(
      std::clamp<std::int64_t>(sqlite3_value_int64(value), -kDecimalDigitsMax, kDecimalDigitsMax));
}

bool may_drop_fraction(int operation, Number::Type type) {
  return (operation & ~kMeansWholeOfTimes) == '/' && type == Number::Type::kInteger;
}

char division_to_round(sqlite3_value* places) {
  return static_cast<char>(kDivideToRound + std::clamp(places_in(places), 0, kQuotientPlacesMax));
}

}  // namespace

bool Number::is_guarded() const {
  return type == Type::kDecimal || (!is_real() && std::abs(nearest()) >= 0x1p53);
}

Number Number::made_exact() const {
  if (!is_real() || !std::isfinite(real)) return *this;
  return {Type::kFraction, Decimal::of(Digits::of(text_of_real(real))).value_or(Decimal())};
}

void Arithmetic::warn(const Number& number, std::string_view what) {
  if (!functions_->has_warned(what)) forms_.warn({Kind::kDecimal, number.exact.text(0)}, what);
}

void Arithmetic::warn_of_remainder(int operation, double dividend, double divisor) {
  if ((operation & kMeansWholeOfTimes) != 0 && like_milliseconds(dividend) && divisor >= 1000)
    return;
  told_of_remainder_ = true;
  functions_->warn("remainder",
                   "/ drops the fraction when both numbers are whole: write 1.0 * a / b to keep "
                   "it, or CAST(a / b AS INTEGER) to say that this is meant");
}

Number Arithmetic::number_of(const Typed& value, bool lenient) {
  if (value.is_integer()) return {.exact = Decimal(value.integer)};
  if (value.kind == Kind::kReal) return real_number(value.real);
  const Digits digits = Digits::of(value.text);
  if (!digits.complete) forms_.report_no_number(value, lenient);
  std::optional<Decimal> exact = Decimal::of(digits);
  if (!exact) {
    forms_.warn(value, kIsBeyondDecimals);
    return real_number(digits.nearest());
  }
  return {Number::type_of(value, digits.integer), *std::move(exact)};
}

void Arithmetic::give(sqlite3_context* result, Use use, const Number& number) {
  if (number.is_real()) {
    if (!std::isnan(number.real))
      forms_.give(result, use, {.kind = Kind::kReal, .real = number.real});
    return;
  }
  const int scale =
      number.type == Number::Type::kDecimal ? std::clamp(number.exact.places(), 1, kScaleMax) : 1;
  const std::string text = number.exact.text(number.type == Number::Type::kInteger ? 0 : scale);
  const Kind kind = number.type == Number::Type::kFraction ? Kind::kFraction : Kind::kDecimal;
  forms_.give(result, use, Typed::number(text, kind));
}

Number Arithmetic::divided(const Number& left, char operation, const Number& right) {
  const Number::Type type = std::max(left.type, right.type);
  if (operation == '%') return {type, left.exact % right.exact};
  if (type == Number::Type::kInteger) {
    return {type, left.exact.quotient_to_round(right.exact, 0).rounded(0, Rounding::kTowardZero)};
  }
  if (operation >= kDivideToRound) {
    return {type, left.exact.quotient_to_round(right.exact, operation - kDivideToRound)};
  }
  if (auto exact = left.exact.exact_quotient(right.exact)) return {type, *std::move(exact)};
  const double real = left.exact.nearest_quotient(right.exact);
  if (std::abs(real) >= kCentlessDoubleMin) {
    forms_.warn({.kind = Kind::kReal, .real = real},
                "is rounded: this quotient or average has more digits than a double holds; "
                "round(a / b, 2) and round(avg(x), 2) are exact");
  }
  return real_number(real);
}

std::optional<Number> Arithmetic::computed(Number left, char operation, const Number& right) {
  const bool divides = operation != '+' && operation != '-' && operation != '*';
  if (divides && (right.is_real() ? right.real == 0 : right.exact.sign() == 0)) {
    functions_->warn("zero divisor",
                     "a division by zero is NULL; a / nullif(b, 0) says that this is meant");
    return std::nullopt;
  }
  if (left.is_real() || right.is_real()) {
    if (const Number& other = left.is_real() ? right : left; other.is_guarded()) {
      warn(other, "is computed with a double, so the result may not be exact; round() the double");
    }
    return real_number(computed_real(left.nearest(), operation, right.nearest()));
  }
  left.type = std::max(left.type, right.type);
  if (divides) left = divided(left, operation, right);
  if (operation == '+') left.exact += right.exact;
  if (operation == '-') left.exact += -right.exact;
  if (operation == '*') left.exact = left.exact * right.exact;
  if (left.exact.is_within_limit()) return left;
  warn(left, kIsBeyondDecimals);
  return real_number(left.nearest());
}

[[gnu::always_inline]] inline bool Arithmetic::compute_short(ShortNumber& left, char operation,
                                                             const ShortNumber& right) {
  const Number::Type type = std::max(left.type, right.type);
  if (type == Number::Type::kInteger && (operation == '/' || operation >= kDivideToRound)) {
    const std::int64_t divisor = right.exact.units;
    if (divisor <= 0) return false;
    left.exact.units /= divisor;
    return true;
  }
  const std::optional<ShortDecimal> exact =
      operation >= kDivideToRound
          ? left.exact.quotient_to_round(right.exact, operation - kDivideToRound)
          : left.exact.computed(operation, right.exact);
  if (exact) left = {type, *exact};
  return exact.has_value();
}

void Arithmetic::give_short(const Call& call, const ShortNumber& number) {
  ShortDecimal::Letters letters;
  const Kind kind = number.type == Number::Type::kFraction ? Kind::kFraction : Kind::kDecimal;
  forms_.give(call.result, use_in(call),
              number.type == Number::Type::kInteger
                  ? Typed{.kind = Kind::kInteger, .integer = number.exact.units}
                  : Typed{kind, number.exact.text(letters, kind == Kind::kFraction)});
}

// The query agrees to rounding, but an amount that a double can spell still adds up exactly.
Number Arithmetic::cast_to_real(const Number& number) {
  if (number.is_real()) return number;
  const Number real = real_number(number.nearest());
  const Number spelled = real.made_exact();
  if ((spelled.exact - number.exact).sign() != 0) {
    warn(number, "loses digits in a CAST to a double; CAST(... AS DECIMAL) keeps them");
  }
  return Digits::of(number.exact.text(0)).fits_double() ? spelled : real;
}

Arithmetic::Outcome Arithmetic::chain(const Typed& first, std::span<sqlite3_value*> rest) {
  const std::optional<ShortNumber> few = ShortNumber::of(first);
  if (!few) {
    if (Call{.arguments = rest}.has_null()) return {};
    const bool casts = rest.size() >= 2 && sqlite3_value_int(rest[1]) == kCastToReal;
    return long_chain(number_of(first, casts), rest);
  }
  ShortNumber so_far = *few;
  for (; rest.size() >= 2; rest = rest.subspan(2)) {
    const int code = sqlite3_value_int(rest[1]);
    auto operation = static_cast<char>(code);
    if (operation == kCastToReal) {
      if (std::abs(static_cast<double>(so_far.exact.units)) >= 1e15) break;
      so_far.type = Number::Type::kFraction;
      continue;
    }
    const std::optional<ShortNumber> right = ShortNumber::of(Typed::unboxed(rest[0]));
    if (!right) break;
    if (may_drop_fraction(code, std::max(so_far.type, right->type)) && !told_of_remainder_ &&
        right->exact.units > 0 && so_far.exact.units % right->exact.units != 0) {
      warn_of_remainder(code, static_cast<double>(so_far.exact.units),
                        static_cast<double>(right->exact.units));
    }
    if (operation == '/' && rest.size() == 3) operation = division_to_round(rest[2]);
    if (operation == '/' && rest.size() == 5 && sqlite3_value_int(rest[3]) == '*' &&
        std::max(so_far.type, right->type) != Number::Type::kInteger) {
      // A percentage, as in round(a / b * 100, 2), is too common for the long way.
      std::optional<ShortNumber> product = ShortNumber::of(Typed::unboxed(rest[2]));
      if (product && compute_short(*product, '*', so_far) &&
          compute_short(*product, division_to_round(rest[4]), *right)) {
        return *product;
      }
    }
    // A ratio of integers, as in 1.0 * a / b, is too common for the long way.
    if (operation == '/' && rest.size() == 2 &&
        std::max(so_far.type, right->type) == Number::Type::kFraction) {
      if (const auto real = so_far.exact.endless_quotient(right->exact)) return real_number(*real);
    }
    if (!compute_short(so_far, operation, *right)) break;
  }
  if (rest.size() < 2) return so_far;
  if (Call{.arguments = rest}.has_null()) return {};
  return long_chain({so_far.type, Decimal(so_far.exact)}, rest);
}

// If the query rounds the result, all divisions wait until the end, where one is exact enough.
Arithmetic::Outcome Arithmetic::long_chain(Number number, std::span<sqlite3_value*> rest) {
  const bool rounds = rest.size() % 2 == 1;
  std::optional<Number> divisor;
  for (; rest.size() >= 2; rest = rest.subspan(2)) {
    const int code = sqlite3_value_int(rest[1]);
    const auto operation = static_cast<char>(code);
    Number right = number_of(Typed::unboxed(rest[0]));
    const Number::Type type = std::max(number.type, right.type);
    if (may_drop_fraction(code, type) && !told_of_remainder_ && right.exact.sign() != 0 &&
        (number.exact % right.exact).sign() != 0) {
      warn_of_remainder(code, number.nearest(), right.nearest());
    }
    if (operation == kCastToReal) {
      number = cast_to_real(number);
    } else if (operation == '/' && rounds && type != Number::Type::kInteger &&
               type != Number::Type::kReal) {
      number.type = type;
      divisor = divisor ? computed(*divisor, '*', right) : right;
    } else {
      if (divisor && operation != '*' && operation != '/')
        right = computed(right, '*', *divisor).value_or(right);
      std::optional<Number> next = computed(std::move(number), operation, right);
      if (!next) return {};
      number = *std::move(next);
    }
  }
  if (!divisor) return number;
  const std::optional<Number> quotient = computed(number, division_to_round(rest[0]), *divisor);
  return quotient ? *quotient : Outcome();
}

// --- The functions: each takes a form, a loose value and more, none of them NULL -----------------

void Arithmetic::compute(const Call& call) {
  const Outcome outcome = chain(Typed::unboxed(call.arguments[1]), call.arguments.subspan(2));
  if (const auto* few = std::get_if<ShortNumber>(&outcome)) give_short(call, *few);
  if (const auto* number = std::get_if<Number>(&outcome)) give(call.result, use_in(call), *number);
}

// The places and the Rounding follow.
void Arithmetic::round(const Call& call) {
  const auto rounding = static_cast<Rounding>(sqlite3_value_int(call.arguments[3]));
  const Typed value = Typed::unboxed(call.arguments[1]);
  const int places = places_in(call.arguments[2]);
  if (const auto few = ShortNumber::of(value);
      few && rounding == Rounding::kHalfAway && places >= 0) {
    return give_short(call,
                      {std::max(few->type, Number::Type::kFraction), few->exact.rounded(places)});
  }
  Number number = number_of(value).made_exact();
  number.exact = number.exact.rounded(places, rounding);
  // In SQLite round(5) is 5.0, and floor(5) is 5.
  if (rounding == Rounding::kHalfAway) number.type = std::max(number.type, Number::Type::kFraction);
  give(call.result, use_in(call), number);
}

void Arithmetic::absolute(const Call& call) {
  const Typed value = Typed::unboxed(call.arguments[1]);
  if (auto few = ShortNumber::of(value); few && value.is_number() && value.integer != INT64_MIN) {
    few->exact.units = std::abs(few->exact.units);
    return give_short(call, *few);
  }
  Number number = number_of(value);
  if (number.exact.sign() < 0) number.exact = -number.exact;
  number.real = std::abs(number.real);
  // In SQLite abs('5') is 5.0.
  if (!value.is_number()) number.type = std::max(number.type, Number::Type::kFraction);
  give(call.result, use_in(call), number);
}

// The precision and the scale may follow.
void Arithmetic::cast_to_decimal(const Call& call) {
  const Number number = number_of(Typed::unboxed(call.arguments[1]), true).made_exact();
  if (call.arguments.size() < 4 || number.is_real()) return give(call.result, use_in(call), number);
  const int places = places_in(call.arguments[3]);
  const std::string text =
      number.exact.rounded(places, Rounding::kHalfAway).text(std::max(places, 0));
  if (Digits::of(text).magnitude > places_in(call.arguments[2]) - places) {
    warn(number, "has more digits than the DECIMAL of its CAST allows, and keeps them");
  }
  forms_.give(call.result, use_in(call), Typed::number(text));
}

Result<void> Arithmetic::install() {
  const auto define = [this](const char* name, int count, void (Arithmetic::*body)(const Call&)) {
    return functions_->define(name, count, [this, body](const Call& call) -> Result<void> {
      if (call.arguments.size() >= 2 && !call.has_null()) (this->*body)(call);
      return {};
    });
  };
  TRY(define("moldau_compute", -1, &Arithmetic::compute));
  TRY(define("moldau_round", 4, &Arithmetic::round));
  TRY(define("moldau_abs", 2, &Arithmetic::absolute));
  TRY(define("moldau_decimal", -1, &Arithmetic::cast_to_decimal));
  // It gets the arguments of a call that has given NULL.
  TRY(functions_->define("moldau_undefined", -1, [this](const Call& call) -> Result<void> {
    if (call.arguments.empty() || call.has_null()) return {};
    functions_->warn("undefined",
                     "a root, logarithm, power or arc is NULL where it has no value, as sqrt(-1) "
                     "and ln(0) are; leave such rows out with WHERE or CASE");
    return {};
  }));
  return forms_.install();
}

}  // namespace moldau::sql::internal
