#include "sql/internal/statistics.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <vector>

#include <fmt/core.h>

#include "base/result.h"

namespace moldau::sql::internal {
namespace {

struct ValueBudget {
  std::size_t most = 0;
  std::size_t held = 0;
};

struct Statistic {
  const char* name = "";
  // Of a percentile: the argument that means the greatest value. The median has none.
  double whole = 0;
  bool discrete = false;
  // Of a spread.
  bool of_sample = false;
  bool root = false;

  Functions* functions = nullptr;
  std::shared_ptr<ValueBudget> budget;
};

class Percentile {
 public:
  explicit Percentile(const Statistic& what) : what_(&what) {}
  Percentile(const Percentile&) = delete;
  Percentile& operator=(const Percentile&) = delete;
  ~Percentile() { what_->budget->held -= values_.size(); }

  Result<void> add(double number, const Call& call) {
    if (call.arguments.size() > 1) TRY(take_share(call.arguments[1]));
    if (what_->budget->held >= what_->budget->most) {
      return fail(ErrorKind::kFailed,
                  fmt::format("the percentiles of a query may hold {} numbers at once; make "
                              "smaller groups, or take a sample with WHERE random() % 10 = 0",
                              what_->budget->most));
    }
    ++what_->budget->held;
    values_.push_back(number);
    whole_ = whole_ && sqlite3_value_type(call.arguments[0]) == SQLITE_INTEGER &&
             std::abs(number) < 0x1p53;
    return {};
  }

  void remove(double number) {
    const auto found = std::ranges::find(values_, number);
    if (found == values_.end()) return;
    *found = values_.back();
    values_.pop_back();
    --what_->budget->held;
  }

  void give(sqlite3_context* result) {
    if (values_.empty()) return;
    const auto count = static_cast<double>(values_.size());
    const double share = share_.value_or(0.5);
    // 0.07 * 100 is a little over 7.
    const double place = what_->discrete ? std::max(std::ceil(share * count * (1 - 1e-15)), 1.0) - 1
                                         : share * (count - 1);
    const auto below = values_.begin() + static_cast<std::ptrdiff_t>(place);
    std::ranges::nth_element(values_, below);
    const double part = place - std::floor(place);
    if (what_->discrete && whole_) {
      return sqlite3_result_int64(result, static_cast<std::int64_t>(*below));
    }
    const double above = part > 0 ? *std::min_element(below + 1, values_.end()) : *below;
    sqlite3_result_double(result, above == *below ? above : std::lerp(*below, above, part));
  }

 private:
  Result<void> take_share(sqlite3_value* value) {
    const int type = sqlite3_value_numeric_type(value);
    const double share = sqlite3_value_double(value) / what_->whole;
    if ((type != SQLITE_INTEGER && type != SQLITE_FLOAT) || share < 0 || share > 1 ||
        share != share_.value_or(share)) {
      return fail(ErrorKind::kQuery,
                  fmt::format("the second argument of {}() is one number from 0 to {}", what_->name,
                              what_->whole));
    }
    if (!share_ && what_->whole > 1 && share > 0 && share < 0.01) {
      what_->functions->warn("percent",
                             "percentile() counts from 0 to 100, and "
                             "percentile_cont() from 0 to 1");
    }
    share_ = share;
    return {};
  }

  const Statistic* what_;
  std::vector<double> values_;
  std::optional<double> share_;
  bool whole_ = true;
};

// Welford's method: a sum of squares loses all digits of numbers that lie close together.
class Spread {
 public:
  explicit Spread(const Statistic& what) : what_(&what) {}

  Result<void> add(double given, const Call&) {
    if (count_ == 0) first_ = given;
    const long double number = given - first_;
    const long double before = number - mean_;
    mean_ += before / ++count_;
    squares_ += before * (number - mean_);
    return {};
  }

  void remove(double given) {
    const long double number = given - first_;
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
    const int type = sqlite3_value_numeric_type(arguments[0]);
    if (type == SQLITE_NULL) return;
    if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
      const std::string why =
          fmt::format("{}() takes numbers, not {}", what.name, excerpt_of(call.text(0)));
      return what.functions->report(context, {.kind = ErrorKind::kRecord, .message = why});
    }
    auto* slot = static_cast<State**>(sqlite3_aggregate_context(context, sizeof(void*)));
    if (slot == nullptr) return sqlite3_result_error_nomem(context);
    if (*slot == nullptr) *slot = std::make_unique<State>(what).release();
    const Result<void> added = (*slot)->add(sqlite3_value_double(arguments[0]), call);
    if (!added) what.functions->report(context, added.error());
  }

  static void inverse(sqlite3_context* context, int, sqlite3_value** arguments) {
    State* state = state_of(context);
    if (state == nullptr || sqlite3_value_numeric_type(arguments[0]) == SQLITE_NULL) return;
    state->remove(sqlite3_value_double(arguments[0]));
  }

  static void value(sqlite3_context* context) {
    if (State* state = state_of(context)) state->give(context);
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
    const int code = sqlite3_create_window_function(
        database, what.name, what.whole > 0 ? 2 : 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
        std::make_unique<Statistic>(what).release(), &step, &finish, &value, &inverse, destroy);
    if (code != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
    return {};
  }
};

}  // namespace

Result<void> install_statistics(Functions& functions, std::size_t values_max) {
  const auto budget = std::make_shared<ValueBudget>(values_max);
  for (Statistic what : {Statistic{.name = "median"}, Statistic{.name = "percentile", .whole = 100},
                         Statistic{.name = "percentile_cont", .whole = 1},
                         Statistic{.name = "percentile_disc", .whole = 1, .discrete = true}}) {
    what.functions = &functions;
    what.budget = budget;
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
