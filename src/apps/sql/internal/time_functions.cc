// SQLite's functions of dates count days or seconds, and give NULL for Kafka's milliseconds. These
// take those too, and warn where they give NULL.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <memory>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/functions.h"
#include "sql/internal/time_units.h"

namespace moldau::sql::internal {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr double kJulianDayOf1970 = 2'440'587.5;
// As seconds, this is the year 10000, where SQLite's dates end.
constexpr double kSecondsEnd = 253'402'300'800;
constexpr double kSecondsBegin = -62'167'219'200;
// Buckets are counted from Monday, 3 January 2000, as in DuckDB and TimescaleDB.
constexpr std::int64_t kBucketOriginMs = 946'857'600'000;
constexpr int kBucketOriginYear = 2000;

std::optional<double> number_in(const Call& call, std::size_t argument) {
  const int type = sqlite3_value_type(call.arguments[argument]);
  const bool number = type == SQLITE_INTEGER || type == SQLITE_FLOAT ||
                      (type == SQLITE_TEXT && is_numeric(call.text(argument)));
  return number ? std::optional(sqlite3_value_double(call.arguments[argument])) : std::nullopt;
}

std::int64_t rounded_down(std::int64_t number, std::int64_t step) {
  return number - (number % step + step) % step;
}

std::chrono::year_month_day day_of(std::int64_t ms) {
  return std::chrono::sys_days(std::chrono::days(rounded_down(ms, kDayMs) / kDayMs));
}

// False if the format has more than %Y, %m, %d, %H, %M and %S. The time is not before 1970.
bool append_time(std::string& out, std::string_view format, std::int64_t seconds) {
  const std::chrono::year_month_day day = day_of(seconds * 1000);
  const std::array<std::int64_t, 6> parts{int{day.year()},     unsigned{day.month()},
                                          unsigned{day.day()}, seconds / 3600 % 24,
                                          seconds / 60 % 60,   seconds % 60};
  const auto append_two = [&](std::int64_t number) {
    out += static_cast<char>('0' + number / 10);
    out += static_cast<char>('0' + number % 10);
  };
  for (std::size_t at = 0; at < format.size(); ++at) {
    if (format[at] != '%') {
      out += format[at];
      continue;
    }
    const std::size_t part = ++at < format.size() ? std::string_view("YmdHMS").find(format[at]) : 6;
    if (part >= parts.size()) return false;
    if (part == 0) append_two(parts[0] / 100);
    append_two(parts[part] % 100);
  }
  return true;
}

class DateFunction {
 public:
  DateFunction(Functions& functions, std::string name)
      : functions_(&functions),
        name_(std::move(name)),
        time_at_(name_ == "strftime" ? 1 : 0),
        format_(name_ == "date"       ? "%Y-%m-%d"
                : name_ == "time"     ? "%H:%M:%S"
                : name_ == "datetime" ? "%Y-%m-%d %H:%M:%S"
                                      : "") {}

  Result<void> operator()(const Call& call) {
    if (give_plain(call) || call.has_null()) return {};
    if (std::exchange(count_, call.arguments.size()) != count_ || expression_.empty()) {
      expression_ = name_ + "(";
      for (std::size_t i = 0; i < count_; ++i) expression_ += i == 0 ? "?" : ",?";
      expression_ += ')';
    }
    sqlite3_stmt* own = TRY(functions_->builtin(expression_));
    for (std::size_t i = 0; i < count_; ++i) {
      sqlite3_bind_value(own, static_cast<int>(i) + 1, call.arguments[i]);
    }
    const double number = time_at_ < count_ ? number_in(call, time_at_).value_or(0) : 0;
    if (number >= kSecondsEnd) {
      const bool as_seconds = time_at_ + 1 < count_ &&
                              sqlite3_stricmp(call.text(time_at_ + 1).data(), "unixepoch") == 0;
      sqlite3_bind_double(own, static_cast<int>(time_at_) + 1,
                          as_seconds ? number / 1000 : number / kDayMs + kJulianDayOf1970);
    }
    if (!TRY(functions_->give_builtin(own, call.result))) warn_of_null(call, number);
    return {};
  }

 private:
  // What a scan mostly asks for, without the way through another statement.
  bool give_plain(const Call& call) {
    const std::size_t count = call.arguments.size();
    if (count <= time_at_ || count > time_at_ + 2 ||
        sqlite3_value_type(call.arguments[time_at_]) != SQLITE_INTEGER) {
      return false;
    }
    const bool modified = count == time_at_ + 2;
    if (modified && call.text(count - 1) != "unixepoch") return false;
    constexpr auto kEnd = static_cast<std::int64_t>(kSecondsEnd);
    const std::int64_t number = sqlite3_value_int64(call.arguments[time_at_]);
    if (number < (modified ? 0 : kEnd) || number >= kEnd * 1000) return false;
    const std::string_view format = time_at_ > 0 ? call.text(0) : format_;
    text_.clear();
    if (format.empty() || !append_time(text_, format, number < kEnd ? number : number / 1000)) {
      return false;
    }
    give_text(call.result, text_);
    return true;
  }

  void warn_of_null(const Call& call, double number) {
    if (functions_->has_warned(name_)) return;
    std::string list;
    for (std::size_t i = 0; i < count_; ++i)
      list += (i == 0 ? "" : ", ") + excerpt_of(call.text(i));
    functions_->warn(name_, name_ + "(" + list + ") is NULL; " +
                                (like_seconds(number)
                                     ? "seconds since 1970 need 'unixepoch' as the next argument"
                                     : "SQLite does not know such a time, format or modifier"));
  }

  Functions* functions_;
  std::string name_;
  std::size_t time_at_;
  std::string_view format_;  // if it has one of its own
  std::string text_;
  std::size_t count_ = 0;
  std::string expression_;
};

// One of the two is zero.
struct BucketWidth {
  std::int64_t ms = 0;
  std::int64_t months = 0;
};

// "5 minutes", "5m" or "hour"; a bare number counts milliseconds.
std::optional<BucketWidth> bucket_width_of(std::string_view text) {
  struct Unit {
    const char* word;
    const char* letters;
    BucketWidth width;
  };
  static constexpr std::array kUnits{
      Unit{"millisecond", "ms", {.ms = 1}}, Unit{"second", "s", {.ms = 1000}},
      Unit{"minute", "m", {.ms = 60'000}},  Unit{"hour", "h", {.ms = 3'600'000}},
      Unit{"day", "d", {.ms = kDayMs}},     Unit{"week", "w", {.ms = 7 * kDayMs}},
      Unit{"month", "mon", {.months = 1}},  Unit{"quarter", "q", {.months = 3}},
      Unit{"year", "y", {.months = 12}}};
  std::int32_t count = 1;
  const auto [next, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (text.empty() || error == std::errc::result_out_of_range || count <= 0) return std::nullopt;
  text = {next, text.data() + text.size()};
  if (text.empty()) return BucketWidth{.ms = count};
  if (text.starts_with(' ')) text.remove_prefix(1);
  const std::string word(text.substr(0, text.size() - (text.ends_with('s') ? 1 : 0)));
  for (const Unit& unit : kUnits) {
    if (text != unit.letters && sqlite3_stricmp(word.c_str(), unit.word) != 0) continue;
    return BucketWidth{.ms = count * unit.width.ms, .months = count * unit.width.months};
  }
  return std::nullopt;
}

std::string bucket_text(std::int64_t ms, BucketWidth width) {
  if (width.months > 0) {
    const std::chrono::year_month_day day = day_of(ms);
    const std::int64_t months =
        (int{day.year()} - kBucketOriginYear) * 12 + static_cast<int>(unsigned{day.month()}) - 1;
    const std::int64_t first = rounded_down(months, width.months) + kBucketOriginYear * 12;
    return fmt::format("{:04}-{:02}-01 00:00:00", first / 12, first % 12 + 1);
  }
  ms = kBucketOriginMs + rounded_down(ms - kBucketOriginMs, width.ms);
  const std::chrono::year_month_day day = day_of(ms);
  ms -= rounded_down(ms, kDayMs);
  std::string text =
      fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}", int{day.year()}, unsigned{day.month()},
                  unsigned{day.day()}, ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60);
  return width.ms % 1000 == 0 ? text : text + fmt::format(".{:03}", ms % 1000);
}

Result<void> time_bucket(Functions& functions, const Call& call) {
  if (call.has_null()) return {};
  const std::optional<BucketWidth> width = bucket_width_of(call.text(0));
  if (!width) {
    return fail(ErrorKind::kQuery, excerpt_of(call.text(0)) +
                                       " is no width of a bucket; write, for example, "
                                       "time_bucket('5 minutes', timestamp)");
  }
  std::optional<double> ms = number_in(call, 1);
  if (!ms) {
    sqlite3_stmt* own = TRY(functions.builtin(
        "CAST(round((julianday(?) - julianday('1970-01-01')) * 86400000) AS INTEGER)"));
    sqlite3_bind_value(own, 1, call.arguments[1]);
    const std::optional<std::string> digits = TRY(functions.text_of_builtin(own));
    if (digits) ms = std::strtod(digits->c_str(), nullptr);
  } else if (like_seconds(*ms) && !functions.has_warned("bucket")) {
    functions.warn("bucket", "a bucket takes " + excerpt_of(call.text(1)) +
                                 " for milliseconds since 1970; multiply seconds by 1000");
  }
  if (!ms || *ms < kSecondsBegin * 1000 || *ms >= kSecondsEnd * 1000) {
    return fail(ErrorKind::kRecord,
                "a bucket needs milliseconds since 1970 or a time like "
                "'2026-01-31 12:00', not " +
                    excerpt_of(call.text(1)));
  }
  give_text(call.result, bucket_text(static_cast<std::int64_t>(std::floor(*ms)), *width));
  return {};
}

}  // namespace

Result<void> install_time_functions(Functions& functions) {
  for (const char* name : {"date", "time", "datetime", "julianday", "unixepoch", "strftime"}) {
    TRY(functions.define(name, -1, DateFunction(functions, name)));
  }
  for (const char* name : {"time_bucket", "date_trunc"}) {
    TRY(functions.define(name, 2, std::bind_front(&time_bucket, std::ref(functions))));
  }
  return {};
}

}  // namespace moldau::sql::internal
