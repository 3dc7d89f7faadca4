#include "sql/internal/statistics.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <vector>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/arithmetic.h"

namespace moldau::sql::internal {
namespace {

struct ValueBudget {
  std::size_t most = 0;
  std::size_t held = 0;
};

struct Statistic {
  const char* name = "";
  Form form = Form::kPlain;  // of its result
  // Of a sum: what divides it by the count, and whether it is 0.0 for no rows.
  char division = 0;
  bool total = false;
  // Of a percentile: the argument that means the greatest value. The median has none.
  double whole = 0;
  bool discrete = false;
  // Of a spread.
  bool of_sample = false;
  bool root = false;

  Functions* functions = nullptr;
  std::shared_ptr<ValueBudget> budget;
  std::shared_ptr<Arithmetic> arithmetic;
};

Result<void> check_is_number(const Statistic& what, const Typed& value) {
  if (value.is_number() || (value.kind != Kind::kBlob && Digits::of(value.text).complete))
    return {};
  return fail(ErrorKind::kRecord,
              fmt::format("{}() takes numbers, not {}", what.name, excerpt_of(value.text)));
}

double double_of(const Typed& value) {
  if (value.is_integer()) return static_cast<double>(value.integer);
  return value.kind == Kind::kReal ? value.real : Digits::of(value.text).nearest();
}

class Sum {
 public:
  explicit Sum(const Statistic& what) : what_(&what) {}

  // Outside a window the arguments may be a chain, whose result then needs no box.
  Result<void> add(const Typed& value, const Call& call) {
    if (call.arguments.size() == 1) {
      change(value, 1);
      return {};
    }
    const Arithmetic::Outcome outcome = what_->arithmetic->chain(value, call.arguments.subspan(1));
    if (const auto* few = std::get_if<ShortNumber>(&outcome)) change(*few, 1);
    if (const auto* number = std::get_if<Number>(&outcome)) change(*number, 1);
    return {};
  }

  void remove(const Typed& value) { change(value, -1); }

  void give(sqlite3_context* result) const {
    if (count_ == 0 && !what_->total) return;
    Arithmetic& arithmetic = *what_->arithmetic;
    const bool whole = fractions_ == 0 && !what_->total && what_->division == 0;
    if (whole && exact_.sign() == 0 && short_.places == 0) {
      return sqlite3_result_int64(result, short_.units);
    }
    // Of many quotients some end and some do not, and their sum is a double without a warning.
    std::optional sum = Number{decimals_ > 0 && reals_ == 0 ? Number::Type::kDecimal
                               : whole                      ? Number::Type::kInteger
                                                            : Number::Type::kFraction,
                               Decimal(short_) += exact_};
    if (reals_ > 0) {
      sum = arithmetic.computed(*sum, '+',
                                {.type = Number::Type::kReal, .real = static_cast<double>(real_)});
    }
    if (sum && what_->division != 0)
      sum = arithmetic.computed(*sum, what_->division, {.exact = Decimal(count_)});
    if (sum) arithmetic.give(result, what_->form, *sum);
  }

 private:
  void count(Number::Type type, int sign) {
    count_ += sign;
    if (type != Number::Type::kInteger) fractions_ += sign;
    if (type == Number::Type::kDecimal) decimals_ += sign;
    if (type == Number::Type::kReal) reals_ += sign;
  }

  void change(const Typed& value, int sign) {
    const std::optional<ShortNumber> few = ShortNumber::of(value);
    few ? change(*few, sign)
        : change(what_->arithmetic->number_of(value, what_->division == 0), sign);
  }

  void change(const ShortNumber& few, int sign) {
    const auto next = short_.computed(sign > 0 ? '+' : '-', few.exact);
    if (!next) return change(Number{few.type, Decimal(few.exact)}, sign);
    short_ = *next;
    count(few.type, sign);
  }

  void change(const Number& number, int sign) {
    if (std::isnan(number.real)) return;
    count(number.type, sign);
    real_ = reals_ > 0 ? real_ + sign * number.real : 0;
    if (!number.is_real()) exact_ += sign > 0 ? number.exact : -number.exact;
  }

  const Statistic* what_;
  // The sum is that of these three.
  ShortDecimal short_;
  Decimal exact_;
  long double real_ = 0;
  std::int64_t count_ = 0;
  std::int64_t fractions_ = 0;  // all that are no integers, with the next two
  std::int64_t decimals_ = 0;
  std::int64_t reals_ = 0;
};

// Doubles are ordered as the numbers that they are nearest to, and most spell theirs. So they find
// a rank, and the longer numbers matter only among equal doubles.
class Percentile {
 public:
  explicit Percentile(const Statistic& what) : what_(&what) {}
  Percentile(const Percentile&) = delete;
  Percentile& operator=(const Percentile&) = delete;
  ~Percentile() { what_->budget->held -= values_.size() + long_.size() * kLongNumberCost; }

  Result<void> add(const Typed& value, const Call& call) {
    TRY(check_is_number(*what_, value));
    if (call.arguments.size() > 1) TRY(take_share(call.arguments[1]));
    if (what_->budget->held >= what_->budget->most) {
      return fail(ErrorKind::kFailed,
                  fmt::format("the percentiles of a query may hold {} numbers at once; make "
                              "smaller groups, or take a sample with WHERE random() % 10 = 0",
                              what_->budget->most));
    }
    ++what_->budget->held;
    values_.push_back(double_of(value));
    if (!value.is_integer()) scale_ = std::max(scale_, scale_of(value.text));
    if (std::optional<Decimal> exact = unless_spelled(value)) {
      long_.push_back({values_.back(), *std::move(exact)});
      what_->budget->held += kLongNumberCost;
    }
    if (!value.is_integer() && type_ < Number::Type::kDecimal) {
      type_ = std::max(type_, what_->arithmetic->number_of(value).type);
    }
    return {};
  }

  void remove(const Typed& value) {
    const auto drop = [this](auto& all, auto found, std::size_t cost) {
      if (found == all.end()) return;
      std::swap(*found, all.back());
      all.pop_back();
      what_->budget->held -= cost;
    };
    drop(values_, std::ranges::find(values_, double_of(value)), 1);
    if (const std::optional<Decimal> exact = unless_spelled(value)) {
      const auto same = [&sought = *exact](const LongNumber& one) {
        return (one.exact - sought).sign() == 0;
      };
      drop(long_, std::ranges::find_if(long_, same), kLongNumberCost);
    }
  }

  void give(sqlite3_context* result) {
    if (values_.empty()) return;
    const Decimal share =
        spelled(share_.value_or(0.5)).exact * spelled(what_->whole > 1 ? 0.01 : 1).exact;
    const Decimal place = share * Decimal(std::ssize(values_) - (what_->discrete ? 0 : 1));
    const Decimal below = place.rounded(0, Rounding::kDown);
    // The double of 5.0 / 6, times 6, is a little over 5.
    const double rank = what_->discrete
                            ? std::max(std::ceil(place.nearest() * (1 - 1e-15)), 1.0) - 1
                            : below.nearest();
    Number found = at_rank(static_cast<std::ptrdiff_t>(rank));
    if (!what_->discrete && below < place && !found.is_real()) {
      const Number above = at_rank(static_cast<std::ptrdiff_t>(rank) + 1);
      found.exact += (above.exact - found.exact) * (place - below);
      if (above.is_real()) found = above;
    }
    found.exact = found.exact.with_scale(scale_);
    found.real = found.nearest();
    if (!found.is_real()) found.type = what_->discrete ? type_ : std::max(type_, found.type);
    what_->arithmetic->give(result, what_->form, found);
  }

 private:
  struct LongNumber {
    double nearest = 0;
    Decimal exact;
  };
  static constexpr std::size_t kLongNumberCost = 8;

  static Number spelled(double real) {
    return Number{.type = Number::Type::kReal, .real = real}.made_exact();
  }

  [[nodiscard]] std::optional<Decimal> unless_spelled(const Typed& value) const {
    if (value.is_integer() ? std::abs(double_of(value)) < 0x1p53
                           : value.kind == Kind::kReal || Digits::of(value.text).fits_double()) {
      return std::nullopt;
    }
    const Number number = what_->arithmetic->number_of(value);
    if (number.is_real() || (number.exact - spelled(double_of(value)).exact).sign() == 0)
      return std::nullopt;
    return number.exact;
  }

  Number at_rank(std::ptrdiff_t rank) {
    std::ranges::nth_element(values_, values_.begin() + rank);
    const double real = values_.begin()[rank];
    const Number usual = spelled(real);
    std::vector<Decimal> alike;
    for (const LongNumber& one : long_) {
      if (one.nearest == real) alike.push_back(one.exact);
    }
    if (alike.empty()) return usual;
    std::sort(alike.begin(), alike.end());
    rank -= std::ranges::count_if(values_, [&](double one) { return one < real; });
    const auto before = std::lower_bound(alike.begin(), alike.end(), usual.exact) - alike.begin();
    const auto usuals = std::ranges::count(values_, real) - std::ssize(alike);
    if (rank >= before && rank < before + usuals) return usual;
    return {Number::Type::kFraction, alike.begin()[rank < before ? rank : rank - usuals]};
  }

  Result<void> take_share(sqlite3_value* value) {
    const int type = sqlite3_value_numeric_type(value);
    const double share = sqlite3_value_double(value);
    if ((type != SQLITE_INTEGER && type != SQLITE_FLOAT) || share < 0 || share > what_->whole ||
        share != share_.value_or(share)) {
      return fail(ErrorKind::kQuery,
                  fmt::format("the second argument of {}() is one number from 0 to {}", what_->name,
                              what_->whole));
    }
    if (!share_ && what_->whole > 1 && share > 0 && share < 1) {
      what_->functions->warn("percent",
                             "percentile() counts from 0 to 100, and "
                             "percentile_cont() from 0 to 1");
    }
    share_ = share;
    return {};
  }

  const Statistic* what_;
  std::vector<double> values_;
  std::vector<LongNumber> long_;
  std::optional<double> share_;  // of Statistic::whole
  int scale_ = 0;
  Number::Type type_ = Number::Type::kInteger;
};

// Welford's method: a sum of squares loses all digits of numbers that lie close together.
class Spread {
 public:
  explicit Spread(const Statistic& what) : what_(&what) {}

  Result<void> add(const Typed& value, const Call&) {
    TRY(check_is_number(*what_, value));
    const double given = double_of(value);
    if (count_ == 0) first_ = given;
    const long double number = given - first_;
    const long double before = number - mean_;
    mean_ += before / ++count_;
    squares_ += before * (number - mean_);
    return {};
  }

  void remove(const Typed& value) {
    const long double number = double_of(value) - first_;
    const long double before = number - mean_;
    mean_ = --count_ > 0 ? mean_ - before / count_ : 0;
    squares_ = count_ > 1 ? std::max(squares_ - before * (number - mean_), 0.0L) : 0;
  }

  void give(sqlite3_context* result) const {
    const long double divisor = count_ - (what_->of_sample ? 1 : 0);
    if (divisor <= 0) return;
    const auto variance = static_cast<double>(squares_ / divisor);
    sqlite3_result_double(result, what_->root ? std::sqrt(variance) : variance);
  }

 private:
  const Statistic* what_;
  long double count_ = 0;
  long double first_ = 0;
  long double mean_ = 0;  // of the distances from it
  long double squares_ = 0;
};

// SQLite's callbacks. A group's memory holds a pointer to its State.
template <class State>
struct Aggregate {
  static State* state_of(sqlite3_context* context) {
    auto* slot = static_cast<State**>(sqlite3_aggregate_context(context, 0));
    return slot != nullptr ? *slot : nullptr;
  }

  static void step(sqlite3_context* context, int count, sqlite3_value** arguments) {
    const auto& what = *static_cast<Statistic*>(sqlite3_user_data(context));
    const Call call{context, {arguments, static_cast<std::size_t>(count)}};
    const Typed given = count > 0 ? Typed::unboxed(arguments[0]) : Typed();
    if (given.kind == Kind::kNull) return;
    auto* slot = static_cast<State**>(sqlite3_aggregate_context(context, sizeof(void*)));
    if (slot == nullptr) return sqlite3_result_error_nomem(context);
    if (*slot == nullptr) *slot = std::make_unique<State>(what).release();
    const Result<void> added = (*slot)->add(given, call);
    if (!added) what.functions->report(context, added.error());
  }

  static void inverse(sqlite3_context* context, int, sqlite3_value** arguments) {
    State* state = state_of(context);
    if (state == nullptr || sqlite3_value_type(arguments[0]) == SQLITE_NULL) return;
    state->remove(Typed::unboxed(arguments[0]));
  }

  static void value(sqlite3_context* context) {
    if (State* state = state_of(context)) return state->give(context);
    State(*static_cast<Statistic*>(sqlite3_user_data(context))).give(context);
  }

  static void finish(sqlite3_context* context) {
    value(context);
    const std::unique_ptr<State> owner(state_of(context));
  }

  static Result<void> define(Statistic what) {
    sqlite3* database = what.functions->database();
    const auto destroy = [](void* owned) {
      const std::unique_ptr<Statistic> owner(static_cast<Statistic*>(owned));
    };
    const std::string name = (what.form == Form::kLoose ? "moldau_" : "") + std::string(what.name);
    const int count = std::is_same_v<State, Sum> ? -1 : what.whole > 0 ? 2 : 1;
    const int code = sqlite3_create_window_function(
        database, name.c_str(), count, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
        std::make_unique<Statistic>(what).release(), &step, &finish, &value, &inverse, destroy);
    if (code != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
    return {};
  }
};

}  // namespace

Result<void> install_statistics(Functions& functions, std::size_t values_max) {
  const auto budget = std::make_shared<ValueBudget>(values_max);
  const auto arithmetic = std::make_shared<Arithmetic>(functions);
  for (Statistic what :
       {Statistic{.name = "sum"}, Statistic{.name = "total", .total = true},
        Statistic{.name = "avg", .division = '/'},
        Statistic{.name = "avg_to_round", .division = kDivideToRound + kQuotientPlacesMax}}) {
    what.form = Form::kLoose;
    what.functions = &functions;
    what.arithmetic = arithmetic;
    TRY(Aggregate<Sum>::define(what));
  }
  for (Statistic what : {Statistic{.name = "median"}, Statistic{.name = "percentile", .whole = 100},
                         Statistic{.name = "percentile_cont", .whole = 1},
                         Statistic{.name = "percentile_disc", .whole = 1, .discrete = true}}) {
    what.functions = &functions;
    what.budget = budget;
    what.arithmetic = arithmetic;
    TRY(Aggregate<Percentile>::define(what));
    what.form = Form::kLoose;
    TRY(Aggregate<Percentile>::define(what));
  }
  for (const char* name :
       {"stddev", "stddev_samp", "stddev_pop", "variance", "var_samp", "var_pop"}) {
    TRY(Aggregate<Spread>::define({.name = name,
                                   .of_sample = !std::string_view(name).ends_with("_pop"),
                                   .root = name[0] == 's',
                                   .functions = &functions}));
  }
  return {};
}

}  // namespace moldau::sql::internal
