// SQLite's functions of dates count days or seconds, round to the millisecond, and let a month run
// over into the next. These hand them arguments for which they are right, and warn of a guess and
// of lost digits. A NULL for what looks like a time is a mistake.
#include <algorithm>
#include <chrono>
#include <cmath>
#include <ctime>
#include <memory>
#include <vector>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "sql/internal/functions.h"
#include "sql/internal/instant.h"
#include "sql/internal/time_units.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr double kJulianDayOf1970 = 2'440'587.5;
constexpr double kJulianDayOfYear0 = 1'721'059.5;
constexpr double kJulianDaysEnd = 5'373'484.5;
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
  if (!number) return std::nullopt;
  const double near = sqlite3_value_double(call.arguments[argument]);
  // Text may have more nines than a double holds, and must not reach the next second by that.
  const bool raised = type == SQLITE_TEXT && near > 0 && near == std::floor(near) &&
                      call.text(argument).contains(".999") && !call.text(argument).contains('e');
  return raised ? std::nextafter(near, 0) : near;
}

// What a number counts, if the query does not say so.
enum class TimeUnit : std::uint8_t { kMilliseconds, kJulianDays, kSeconds, kFiner };

void warn_of_guess(Functions& functions, std::string_view function, std::string_view number,
                   std::string_view unit) {
  if (functions.has_warned(unit)) return;
  functions.warn(unit, fmt::format("{}() takes {} for {}; to leave no doubt, write datetime(x, "
                                   "'unixepoch') for seconds since 1970, date(x * 86400, "
                                   "'unixepoch') for days since 1970, or date(x, 'julianday')",
                                   function, excerpt_of(number), unit));
}

// Goes by the size of the number, which `text` spells, and warns where that is a guess.
TimeUnit unit_of_time(Functions& functions, std::string_view function, std::string_view text,
                      double number) {
  const bool whole = !text.contains('.');
  if (number >= (whole ? kJulianDayOfYear0 : 0) && number < kJulianDaysEnd) {
    // time(0.5) is a way to print a part of a day.
    const bool ancient =
        number < kJulianDayOfYear0 && (function.starts_with("date") || function == "time_bucket");
    if (whole || ancient) warn_of_guess(functions, function, text, "a Julian day");
    return TimeUnit::kJulianDays;
  }
  if (like_seconds(std::abs(number))) return TimeUnit::kSeconds;
  if (number >= kSecondsEnd * 1000) return TimeUnit::kFiner;
  if (number != 0 && std::abs(number) < 1e8)
    warn_of_guess(functions, function, text, "milliseconds");
  return TimeUnit::kMilliseconds;
}

constexpr std::string_view kFinerTimeHint =
    "a number of that size may count microseconds or nanoseconds since 1970; divide it by 1000 or "
    "by 1000000";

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

// Leaves three digits behind the point. True if a digit other than 0 is lost.
bool cut_to_milliseconds(std::string& time) {
  const std::size_t point = time.find('.');
  if (point == time.npos) return false;
  const std::size_t kept = point + 4;
  const std::size_t end = std::min(time.find_first_not_of("0123456789", point + 1), time.size());
  if (end <= kept) return false;
  const bool lost = time.find_first_not_of('0', kept) < end;
  time.erase(kept, end - kept);
  return lost;
}

// For text that is no time. Text without digits, or with zeros alone, may stand for none.
void report_no_time(Functions& functions, std::string_view subject, std::string_view time,
                    const std::string& text) {
  if (functions.expects_no_times || time.find_first_of("123456789") == time.npos)
    return functions.warn(subject, text);
  functions.reject(Blame::kRecord, text);
}

// Spells a time so that SQLite reads it as comparisons do. True if digits are lost.
bool respell_time(Functions& functions, std::string& time) {
  const std::optional<Instant> instant = instant_of(time);
  const bool plain = time.ends_with('Z') || time.find_first_of("+-U,", 10) == time.npos;
  if (instant && !plain && instant->seconds >= 0 &&
      instant->seconds < static_cast<std::int64_t>(kSecondsEnd)) {
    std::string in_utc;
    append_time(in_utc, "%Y-%m-%d %H:%M:%S.", instant->seconds);
    time = in_utc.append(instant->fraction).append("0Z");
  } else if (!instant && begins_with_day(time) &&
             !instant_of(std::string_view(time).substr(0, 10))) {
    // SQLite lets each month have 31 days.
    report_no_time(functions, "no such day", time,
                   "the calendar has no day " + excerpt_of(time) +
                       "; leave such rows out, or correct them with replace()");
  }
  return cut_to_milliseconds(time);
}

// The C library takes a zone that it cannot find for UTC, and calls it by its first word: "Europe".
bool local_zone_is_unknown() {
  ::tzset();
  const auto is_lower = [](char letter) { return letter >= 'a' && letter <= 'z'; };
  return ::timezone == 0 && std::ranges::any_of(std::string_view(::tzname[0]), is_lower);
}

bool matches_modifier(const std::string& modifier, const char* pattern) {
  return sqlite3_strlike(pattern, modifier.c_str(), 0) == 0;
}

bool adds_whole_months(const std::string& modifier) {
  if (!matches_modifier(modifier, "% month%") && !matches_modifier(modifier, "% year%")) {
    return false;
  }
  const double count = std::strtod(modifier.c_str(), nullptr);
  return count != 0 && count == std::floor(count);
}

class DateFunction {
 public:
  // With `deferred`, the warning of a dropped fraction is only put there.
  DateFunction(Functions& functions, std::string name, bool warns_of_cut,
               std::shared_ptr<std::string> deferred = nullptr)
      : functions_(&functions),
        deferred_(std::move(deferred)),
        name_(std::move(name)),
        time_at_(name_ == "strftime" ? 1 : 0),
        format_(name_ == "date"       ? "%Y-%m-%d"
                : name_ == "time"     ? "%H:%M:%S"
                : name_ == "datetime" ? "%Y-%m-%d %H:%M:%S"
                                      : ""),
        warns_of_cut_(warns_of_cut) {}

  Result<void> operator()(const Call& call) {
    if (give_plain(call) || call.has_null()) return {};
    words_.clear();
    for (std::size_t i = time_at_; i < call.arguments.size(); ++i)
      words_.emplace_back(call.text(i));
    const std::optional<double> number = words_.empty() ? std::nullopt : number_in(call, time_at_);
    bool lost = false;
    if (number) {
      lost = respell_number(*number);
    } else if (!words_.empty()) {
      lost = respell_time(*functions_, words_[0]);
    }
    if ((lost && shows_fraction(call)) || shifts_too_finely()) {
      warn("digits", call,
           "drops what is finer than a millisecond; compare and order the times themselves");
    }
    const bool cuts =
        would_warn_of_cut(call) && has_fraction(number.has_value(), lost) && !shows_fraction(call);
    if (unknown_zone_ && (has_any_word("localtime") || has_any_word("utc"))) {
      functions_->reject(Blame::kQuery,
                         described(call) +
                             " would be in UTC: the zone in TZ is unknown; check its name, and "
                             "install tzdata");
    }
    TRY(keep_within_months());
    if (time_at_ > 0 && !call.arguments.empty()) words_.emplace(words_.begin(), call.text(0));
    sqlite3_stmt* own = TRY(bound(name_ + "(", words_.size()));
    if (!TRY(functions_->give_builtin(own, call.result))) {
      TRY(report_null(call, number.value_or(0)));
    } else if (cuts) {
      warns_of_cut_ = false;
      warn("cut", call,
           "drops the fraction of its second; compare and order the time itself, print it with "
           "strftime('%Y-%m-%d %H:%M:%f', ...), or write date_trunc('second', ...) around it to "
           "say that this is meant");
    }
    return {};
  }

 private:
  // The call that begins so, with the first `count` words as its further arguments.
  Result<sqlite3_stmt*> bound(std::string expression, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) expression += i == 0 ? "?" : ",?";
    sqlite3_stmt* own = TRY(functions_->builtin(expression += ')'));
    for (std::size_t i = 0; i < count; ++i) {
      sqlite3_bind_text(own, static_cast<int>(i) + 1, words_[i].c_str(), -1, SQLITE_TRANSIENT);
    }
    return own;
  }

  [[nodiscard]] bool has_word(std::size_t at, const char* pattern) const {
    return at < words_.size() && matches_modifier(words_[at], pattern);
  }

  [[nodiscard]] bool has_any_word(const char* pattern) const {
    return std::ranges::any_of(words_,
                               [&](const auto& one) { return matches_modifier(one, pattern); });
  }

  // Decides what the number counts, and spells it for SQLite. True if digits are lost.
  bool respell_number(double number) {
    const bool named = has_word(1, "unixepoch") || has_word(1, "auto") || has_word(1, "julianday");
    const bool may_be_day = number >= 0 && number < kJulianDaysEnd && !has_word(1, "unixepoch");
    const TimeUnit unit = !named       ? unit_of_time(*functions_, name_, words_[0], number)
                          : may_be_day ? TimeUnit::kJulianDays
                                       : TimeUnit::kMilliseconds;
    if (unit == TimeUnit::kJulianDays) words_[0] = fmt::format("{}", number);
    // SQLite makes NULL of seconds, which misleads less than a day in January 1970.
    if (unit != TimeUnit::kMilliseconds) return false;
    if (has_word(1, "julianday") && number < kSecondsEnd) return false;
    const bool seconds = named && number < kSecondsEnd;
    if (seconds && like_milliseconds(number))
      warn_of_guess(*functions_, name_, words_[0], "seconds");
    // The product of 1.001 and 1000 is less than 1001.
    const double scale = seconds ? 1000 : 1;
    double ms = std::round(number * scale);
    const bool lost = ms / scale != number;
    if (ms / scale > number) --ms;
    if (named) words_.erase(words_.begin() + 1);
    words_[0] = fmt::format("{}", ms / kDayMs + kJulianDayOf1970);
    return lost;
  }

  // 31 January and a month is the last day of February.
  Result<void> keep_within_months() {
    const auto day_after = [this](std::size_t count) -> Result<std::string> {
      sqlite3_stmt* own = TRY(bound("strftime('%d',", count));
      return TRY(functions_->text_of_builtin(own)).value_or("");
    };
    for (std::size_t at = 1; at < words_.size(); ++at) {
      // With these two, which SQLite has since 3.46, the query says what it wants.
      if (!adds_whole_months(words_[at]) || has_word(at + 1, "ceiling") ||
          has_word(at + 1, "floor")) {
        continue;
      }
      const std::string before = TRY(day_after(at));
      const std::string after = before > "28" ? TRY(day_after(at + 1)) : before;
      if (after == before) continue;
      words_.insert(words_.begin() + static_cast<std::ptrdiff_t>(at) + 1, "-" + after + " days");
    }
    return {};
  }

  [[nodiscard]] bool shows_fraction(const Call& call) const {
    return name_ == "julianday" || has_any_word("subsec%") ||
           (time_at_ > 0 && (call.text(0).contains("%f") || call.text(0).contains("%J")));
  }

  // A format that spells out its parts says what is meant.
  [[nodiscard]] bool would_warn_of_cut(const Call& call) const {
    if (!warns_of_cut_ || call.arguments.size() <= time_at_) return false;
    return time_at_ > 0 ? call.text(0) == "%s" : format_.ends_with("%S") || name_ == "unixepoch";
  }

  // Of the respelled time after its modifiers. `lost`: respelling has dropped digits.
  [[nodiscard]] bool has_fraction(bool in_days, bool lost) const {
    const std::size_t point = words_[0].find('.');
    const double part = point == std::string::npos ? 0 : std::strtod(&words_[0][point], nullptr);
    bool fraction = lost || (in_days ? std::fmod(std::round(part * kDayMs), 1000) : part) != 0;
    for (std::size_t at = 1; at < words_.size(); ++at) {
      const double count = std::strtod(words_[at].c_str(), nullptr);
      if (fraction && has_word(at, "start of%")) fraction = false;
      if (count != std::floor(count) && has_word(at, "% second%")) fraction = true;
    }
    return fraction;
  }

  [[nodiscard]] bool shifts_too_finely() const {
    for (std::size_t at = 1; at < words_.size(); ++at) {
      std::string shift = words_[at];
      if (cut_to_milliseconds(shift) && (has_word(at, "% second%") || shift.contains(':')))
        return true;
    }
    return false;
  }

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
    if (number < kEnd && like_milliseconds(static_cast<double>(number))) return false;
    if (number >= kEnd && number % 1000 != 0 && would_warn_of_cut(call)) return false;
    const std::string_view format = time_at_ > 0 ? call.text(0) : format_;
    text_.clear();
    if (format.empty() || !append_time(text_, format, number < kEnd ? number : number / 1000)) {
      return false;
    }
    give_text(call.result, text_);
    return true;
  }

  // The first in the format of strftime(), as "%V"; empty if SQLite knows all.
  [[nodiscard]] std::string unknown_conversion(const Call& call) const {
    if (time_at_ == 0 || call.arguments.empty()) return {};
    const Result<sqlite3_stmt*> own = functions_->builtin("strftime(?, 0)");
    const std::string_view format = call.text(0);
    for (std::size_t at = format.find('%'); own && at != format.npos;
         at = format.find('%', at + 2)) {
      std::string letters(format.substr(at, 2));
      sqlite3_bind_text(*own, 1, letters.c_str(), -1, SQLITE_TRANSIENT);
      if (!functions_->text_of_builtin(*own).value_or(std::nullopt)) return letters;
    }
    return {};
  }

  [[nodiscard]] std::string why_null(const Call& call, double number) const {
    const auto names_unit = [](sqlite3_value* one) {
      return Call{.arguments = {&one, 1}}.text(0) == "unixepoch";
    };
    if (like_seconds(std::abs(number)) && std::ranges::none_of(call.arguments, names_unit)) {
      return "is NULL; seconds since 1970 need 'unixepoch' as the next argument, and so do "
             "milliseconds from 1966 to 1973, divided by 1000.0";
    }
    if (number >= kSecondsEnd * 1000) return fmt::format("is NULL; {}", kFinerTimeHint);
    if (const std::string letters = unknown_conversion(call); !letters.empty()) {
      return fmt::format(
          "is NULL; SQLite {} has no {}. Every version has %Y %m %d %H %M %S %f %j %w %W %s and "
          "%J, and date_trunc('week', x) gives the Monday of an ISO week",
          sqlite3_libversion(), excerpt_of(letters));
    }
    return "is NULL; SQLite does not know such a time, format or modifier. For a named zone, run "
           "the command with TZ=Europe/Prague and write 'localtime'";
  }

  // A format or modifier that gives NULL for the present is wrong, whatever the time is.
  Result<void> report_null(const Call& call, double number) {
    const std::string_view time = call.arguments.size() > time_at_ ? call.text(time_at_) : "";
    if (words_.size() > time_at_) words_[time_at_] = "now";
    for (const char* unit : {"unixepoch", "auto", "julianday"}) {
      if (has_word(time_at_ + 1, unit)) words_[time_at_ + 1] = "+0 days";
    }
    sqlite3_stmt* own = TRY(bound(name_ + "(", words_.size()));
    const bool fails_always = !TRY(functions_->text_of_builtin(own)).has_value();
    const std::string text = described(call) + " " + why_null(call, number);
    fails_always ? functions_->reject(Blame::kRecordUnlessFirst, text)
                 : report_no_time(*functions_, name_, time, text);
    return {};
  }

  [[nodiscard]] std::string described(const Call& call) const {
    std::string list;
    for (std::size_t i = 0; i < call.arguments.size(); ++i) {
      base::append_listed(list, excerpt_of(call.text(i)));
    }
    return name_ + "(" + list + ")";
  }

  void warn(std::string_view subject, const Call& call, const std::string& rest) {
    if (functions_->has_warned(subject)) return;
    std::string text = described(call) + " " + rest;
    if (deferred_ == nullptr || subject != "cut") return functions_->warn(subject, text);
    *deferred_ = std::move(text);
  }

  Functions* functions_;
  std::shared_ptr<std::string> deferred_;
  std::string name_;
  std::size_t time_at_;
  std::string_view format_;  // if it has one of its own
  bool warns_of_cut_;        // until it has done so
  bool unknown_zone_ = local_zone_is_unknown();
  std::string text_;
  std::vector<std::string> words_;  // the time and its modifiers, as SQLite gets them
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
  if (text.empty()) return std::nullopt;
  // A count that is too large stays in the text, where it matches no unit.
  const std::int32_t count = base::take_integer<std::int32_t>(text).value_or(1);
  if (count <= 0) return std::nullopt;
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

Result<void> time_bucket(Functions& functions, std::string_view name, const Call& call) {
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
    std::string time(call.text(1));
    respell_time(functions, time);
    sqlite3_bind_text(own, 1, time.c_str(), -1, SQLITE_TRANSIENT);
    const std::optional<std::string> digits = TRY(functions.text_of_builtin(own));
    if (digits) ms = std::strtod(digits->c_str(), nullptr);
  } else {
    const TimeUnit unit = unit_of_time(functions, name, call.text(1), *ms);
    if (unit == TimeUnit::kJulianDays) ms = std::round((*ms - kJulianDayOf1970) * kDayMs);
    if (unit == TimeUnit::kSeconds) {
      const std::string text = "a bucket counts milliseconds since 1970, and " +
                               excerpt_of(call.text(1)) +
                               " looks like seconds; multiply seconds by 1000";
      like_recent_time(*ms) ? functions.reject(Blame::kRecordUnlessFirst, text)
                            : functions.warn("bucket", text);
    }
    if (unit == TimeUnit::kFiner) {
      return fail(ErrorKind::kRecord, fmt::format("a bucket needs milliseconds, not {}: {}",
                                                  excerpt_of(call.text(1)), kFinerTimeHint));
    }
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

// The sort key of an instant has no zeros at its end.
std::string second_of(std::string_view key) {
  constexpr std::string_view kWhole = " 0000-00-00T00:00:00";
  key = key.substr(0, kWhole.size());
  return std::string(key).append(kWhole.substr(key.size()));
}

// Compares two sort keys as SQLite would, and warns if a dropped fraction may have decided that.
void give_order(Functions& functions, std::string& deferred, const Call& call) {
  if (call.has_null()) return;
  const Typed a = Typed::plain(call.arguments[0]);
  const Typed b = Typed::plain(call.arguments[1]);
  const int by_type = int{a.kind == Kind::kBlob} - int{b.kind == Kind::kBlob};
  sqlite3_result_int(call.result, by_type != 0 ? by_type : a.text.compare(b.text));
  constexpr std::size_t kDayBytes = 11;
  if (!deferred.empty() && a.text.substr(0, kDayBytes) == b.text.substr(0, kDayBytes) &&
      second_of(a.text) == second_of(b.text)) {
    functions.warn("cut", std::exchange(deferred, {}));
  }
}

}  // namespace

Result<void> install_time_functions(Functions& functions) {
  for (const char* name : {"date", "time", "datetime", "julianday", "unixepoch", "strftime"}) {
    TRY(functions.define(name, -1, DateFunction(functions, name, true)));
  }
  // For Term::cut_as_meant().
  for (const std::string name : {"time", "datetime", "unixepoch", "strftime"}) {
    TRY(functions.define(("moldau_" + name).c_str(), -1, DateFunction(functions, name, false)));
  }
  const auto deferred = std::make_shared<std::string>();
  TRY(functions.define("moldau_ordered_datetime", -1,
                       DateFunction(functions, "datetime", true, deferred)));
  TRY(functions.define("moldau_order", 2, [&functions, deferred](const Call& call) -> Result<void> {
    give_order(functions, *deferred, call);
    return {};
  }));
  for (const char* name : {"time_bucket", "date_trunc"}) {
    TRY(functions.define(name, 2, std::bind_front(&time_bucket, std::ref(functions), name)));
  }
  return {};
}

}  // namespace moldau::sql::internal
