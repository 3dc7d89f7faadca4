// The arithmetic functions that a rewritten query (rewrite.h) calls in place of SQLite's operators.
// They compute exactly, or warn that they round a number from a record. A "chain" is a series of
// operators that one call applies from left to right.
#pragma once

#include <optional>
#include <variant>

#include "sql/internal/decimal.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {

// The operator code that replaces '/' where the query itself rounds the quotient. The code for
// rounding to n decimal places is kDivideToRound + n.
inline constexpr char kDivideToRound = '0';
inline constexpr int kQuotientPlacesMax = 38;
// The operator code for a CAST to a double. It comes first in a chain of operators (see
// Arithmetic::chain()), and ignores its operand.
inline constexpr char kCastToReal = '!';
// Flags that are added to the operator '/' to suppress the warning that an integer division drops a
// remainder, where the query means to drop it. kMeansWhole always suppresses the warning.
// kMeansWholeOfTimes does so only if the dividend looks like milliseconds since 1970 and the
// divisor is at least 1000, so that the division makes time buckets.
inline constexpr int kMeansWhole = 1 << 8;
inline constexpr int kMeansWholeOfTimes = 1 << 9;

struct Number {
  // A result has the greater of its operands' types. The types are those of Kind (typed.h), except
  // that kInteger also covers integers beyond 64 bits.
  enum class Type : std::uint8_t { kInteger, kFraction, kDecimal, kReal };

  Type type = Type::kInteger;
  Decimal exact;
  double real = 0;

  [[nodiscard]] static Type type_of(const Typed& value, bool integer) {
    return integer                         ? Type::kInteger
           : value.kind == Kind::kFraction ? Type::kFraction
                                           : Type::kDecimal;
  }
  [[nodiscard]] bool is_real() const { return type == Type::kReal; }
  [[nodiscard]] double nearest() const { return is_real() ? real : exact.nearest(); }
  // Whether rounding this number to a double deserves a warning: it is a kDecimal, or an exact
  // number whose magnitude is 2^53 or more.
  [[nodiscard]] bool is_guarded() const;
  // Converts a finite double to the shortest decimal that gives it back. Any other number is
  // returned unchanged.
  [[nodiscard]] Number made_exact() const;
};

struct ShortNumber {
  Number::Type type = Number::Type::kInteger;
  ShortDecimal exact;

  [[nodiscard]] static std::optional<ShortNumber> of(const Typed& value) {
    if (value.is_integer()) return ShortNumber{.exact = {value.integer}};
    const auto exact = value.kind == Kind::kReal ? std::nullopt : ShortDecimal::of(value.text);
    if (!exact) return std::nullopt;
    return ShortNumber{Number::type_of(value, exact->places == 0), *exact};
  }
};

class Arithmetic {
 public:
  explicit Arithmetic(Functions& functions) : functions_(&functions), forms_(functions) {}

  // Registers the SQL functions that the expressions of terms.h call. This object must then outlive
  // the SQLite connection.
  [[nodiscard]] Result<void> install();

  // Converts a value, which must not be NULL, to a number. Forms::report_no_number() explains
  // `lenient`.
  [[nodiscard]] Number number_of(const Typed& value, bool lenient = false);
  // Applies one of + - * / % and kDivideToRound. Returns nullopt, which means NULL, for a division
  // by zero.
  [[nodiscard]] std::optional<Number> computed(Number left, char operation, const Number& right);
  void give(sqlite3_context* result, Use use, const Number& number);

  // chain() starts with `first` and applies `rest` from left to right. `rest` holds pairs of an
  // operand in Form::kLoose and its operator. One more value may follow: the decimal places to
  // which the query rounds the result. An Outcome of std::monostate means NULL.
  using Outcome = std::variant<std::monostate, ShortNumber, Number>;
  [[nodiscard]] Outcome chain(const Typed& first, std::span<sqlite3_value*> rest);

 private:
  [[nodiscard]] Number divided(const Number& left, char operation, const Number& right);
  // The 64-bit fast path of computed(). Returns false, with `left` unchanged, if computed() is
  // needed.
  [[nodiscard]] bool compute_short(ShortNumber& left, char operation, const ShortNumber& right);
  [[nodiscard]] Outcome long_chain(Number number, std::span<sqlite3_value*> rest);
  [[nodiscard]] Number cast_to_real(const Number& number);
  void give_short(const Call& call, const ShortNumber& number);
  void warn(const Number& number, std::string_view what);
  // Warns that an integer division drops a remainder. `operation` is the chain's operator with its
  // flags.
  void warn_of_remainder(int operation, double dividend, double divisor);
  void compute(const Call& call);
  void round(const Call& call);
  void absolute(const Call& call);
  void cast_to_decimal(const Call& call);

  Functions* functions_;
  Forms forms_;
  bool told_of_remainder_ = false;
};

}  // namespace moldau::sql::internal
