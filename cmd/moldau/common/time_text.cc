#include "cmd/moldau/common/time_text.h"

#include <algorithm>
#include <array>
#include <chrono>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"

namespace moldau::cmd {
namespace {

// A number of milliseconds, or the error of parse_time().
using ParsedMillis = std::expected<std::int64_t, std::string>;

constexpr std::int64_t kMsPerSecond = 1000;
constexpr std::int64_t kMsPerMinute = 60 * kMsPerSecond;
constexpr std::int64_t kMsPerHour = 60 * kMsPerMinute;
constexpr std::int64_t kMsPerDay = 24 * kMsPerHour;

std::unexpected<std::string> not_a_time() { return std::unexpected(std::string()); }

class TimeParser {
 public:
  explicit TimeParser(std::string_view text) : rest_(text) {}

  ParsedMillis absolute() {
    std::int64_t time = TRY(date());
    if (take("T") || take("t") || take(" ")) time += TRY(time_of_day());
    time -= TRY(zone());
    if (!rest_.empty()) return not_a_time();
    if (time < 0) return std::unexpected("Kafka's timestamps begin in 1970");
    return time;
  }

  ParsedMillis duration() {
    std::int64_t sum = 0;
    do {
      const std::int64_t count = TRY(number(1, 9));
      // Capped at a value far beyond 1970, so that no text can overflow the sum.
      sum = std::min(sum + count * TRY(unit()), kMsPerDay * 1'000'000);
    } while (!rest_.empty());
    return sum;
  }

 private:
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  [[nodiscard]] std::size_t digits_ahead() const {
    return std::min(rest_.find_first_not_of("0123456789"), rest_.size());
  }

  ParsedMillis number(std::size_t digits_min, std::size_t digits_max) {
    const std::size_t digits = std::min(digits_ahead(), digits_max);
    if (digits < digits_min) return not_a_time();
    std::int64_t value = 0;
    for (const char digit : rest_.substr(0, digits)) value = value * 10 + (digit - '0');
    rest_.remove_prefix(digits);
    return value;
  }

  ParsedMillis unit() {
    constexpr std::array<std::pair<std::string_view, std::int64_t>, 6> kUnits{
        {{"ms", 1},
         {"s", kMsPerSecond},
         {"m", kMsPerMinute},
         {"h", kMsPerHour},
         {"d", kMsPerDay},
         {"w", 7 * kMsPerDay}}};
    for (const auto& [name, size] : kUnits) {
      if (take(name)) return size;
    }
    return not_a_time();
  }

  ParsedMillis date() {
    const std::size_t year_digits = digits_ahead();
    const std::int64_t year = TRY(number(1, 4));
    if (!take("-")) return not_a_time();
    const std::int64_t month = TRY(number(1, 2));
    if (!take("-")) return not_a_time();
    const std::int64_t day = TRY(number(1, 2));
    if (year_digits != 4) return std::unexpected("write the year first, with four digits");
    const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(year)),
                                           std::chrono::month(static_cast<unsigned>(month)),
                                           std::chrono::day(static_cast<unsigned>(day))};
    if (!date.ok()) return std::unexpected("there is no such day; write YEAR-MONTH-DAY");
    return std::chrono::sys_days(date).time_since_epoch().count() * kMsPerDay;
  }

  ParsedMillis time_of_day() {
    const std::int64_t hour = TRY(number(1, 2));
    if (!take(":")) return not_a_time();
    const std::int64_t minute = TRY(number(1, 2));
    const bool has_seconds = take(":");
    const std::int64_t second = has_seconds ? TRY(number(1, 2)) : 0;
    if (hour > 23 || minute > 59 || second > 60) {  // 60 is a leap second.
      return std::unexpected("there is no such time of day");
    }
    std::int64_t time = hour * kMsPerHour + minute * kMsPerMinute + second * kMsPerSecond;
    if (!has_seconds || !(take(".") || take(","))) return time;
    for (std::int64_t scale = kMsPerSecond / 10; digits_ahead() > 0; scale /= 10) {
      time += TRY(number(1, 1)) * scale;
    }
    return time;
  }

  // How far the zone is ahead of UTC.
  ParsedMillis zone() {
    take(" ");
    if (rest_.empty() || take("Z") || take("z") || take("UTC")) return 0;
    const bool ahead = take("+");
    if (!ahead && !take("-")) return not_a_time();
    const std::int64_t hours = TRY(number(2, 2));
    const std::int64_t minutes = take(":") || !rest_.empty() ? TRY(number(2, 2)) : 0;
    if (hours > 18 || minutes > 59) return std::unexpected("there is no such offset from UTC");
    return (hours * kMsPerHour + minutes * kMsPerMinute) * (ahead ? 1 : -1);
  }

  std::string_view rest_;
};

}  // namespace

std::expected<base::Timestamp, std::string> parse_time(std::string_view text, base::Timestamp now) {
  if (text == "now") return now;
  if (!text.starts_with('-')) return base::Timestamp(TRY(TimeParser(text).absolute()));
  const std::int64_t ago = TRY(TimeParser(text.substr(1)).duration());
  return base::Timestamp(std::max<std::int64_t>(0, now.value() - ago));
}

std::expected<base::Timestamp, std::string> parse_instant(std::string_view what,
                                                          std::string_view text,
                                                          base::Timestamp now) {
  const std::string_view digits = text.substr(text.starts_with('@') ? 1 : 0);
  if (const std::int64_t number = base::parse_integer(digits).value_or(-1); number >= 0) {
    // `date +%s` gives seconds.
    if (!text.starts_with('@')) return number_as_time(number).value_or(base::Timestamp(number));
    return base::Timestamp(number);
  }
  const auto time = parse_time(text, now);
  if (time) return time;
  const std::string forms = "write a time like 2026-01-31T12:00:00Z, -1h or @MILLISECONDS";
  return std::unexpected(
      fmt::format("{} {}: {}", what, text, time.error().empty() ? forms : time.error()));
}

std::optional<base::Timestamp> number_as_time(std::int64_t number) {
  constexpr std::int64_t kFirst = 1'000'000'000'000;  // September 2001
  constexpr std::int64_t kEnd = 4'102'444'800'000;    // 2100
  const std::string digits = std::to_string(number);
  std::int64_t time = digits.size() == 10 ? number * kMsPerSecond : number;
  if (digits.size() == 8 || digits.size() == 14) {
    const std::string full = digits + "000000";
    const auto part = [&](std::size_t at) { return full.substr(at, 2); };
    time = TimeParser(fmt::format("{}-{}-{}T{}:{}:{}", full.substr(0, 4), part(4), part(6), part(8),
                                  part(10), part(12)))
               .absolute()
               .value_or(0);
  }
  if (time < kFirst || time >= kEnd) return std::nullopt;
  return base::Timestamp(time);
}

}  // namespace moldau::cmd
