#include "sql/internal/instant.h"

#include <chrono>

namespace moldau::sql::internal {
namespace {

constexpr std::int64_t kSecondsOfDay = 86'400;

// Takes the parts of a time from the front of its text.
struct TimeText {
  std::string_view rest;
  bool failed = false;

  [[nodiscard]] bool has_digit(std::size_t at) const {
    return at < rest.size() && rest[at] >= '0' && rest[at] <= '9';
  }

  bool take(char letter) {
    if (!rest.starts_with(letter)) return false;
    rest.remove_prefix(1);
    return true;
  }

  int two_digits(int most) {
    failed = failed || !has_digit(0) || !has_digit(1);
    if (failed) return 0;
    const int number = (rest[0] - '0') * 10 + (rest[1] - '0');
    rest.remove_prefix(2);
    failed = number > most;
    return number;
  }

  std::chrono::year_month_day day() {
    const int century = two_digits(99);
    const std::chrono::year year(century * 100 + two_digits(99));
    take('-');
    const int month = two_digits(12);
    take('-');
    return year / month / two_digits(31);
  }

  std::string_view fraction() {
    std::size_t size = 0;
    while (has_digit(size)) ++size;
    std::string_view digits = rest.substr(0, size);
    rest.remove_prefix(size);
    while (digits.ends_with('0')) digits.remove_suffix(1);
    return digits;
  }

  // In seconds east of UTC.
  int zone() {
    if (rest.empty()) return 0;
    take(' ');
    int offset = 0;
    if (const bool west = take('-'); west || take('+')) {
      offset = two_digits(23) * 3600;
      if (take(':') || has_digit(0)) offset += two_digits(59) * 60;
      if (west) offset = -offset;
    } else if (rest == "UTC") {
      rest = {};
    } else if (!take('Z') && !take('z')) {
      failed = true;
    }
    // Java adds the zone's name.
    if (rest.starts_with('[') && rest.find(']') == rest.size() - 1) rest = {};
    return offset;
  }
};

}  // namespace

bool Instant::resembles(std::string_view text) {
  const TimeText time{text};
  return may_be_instant(text) && time.has_digit(0) && time.has_digit(12) &&
         (text[10] == 'T' || text[10] == 't' || text[10] == ' ');
}

std::optional<Instant> Instant::of(std::string_view text) {
  if (!may_be_instant(text)) return std::nullopt;
  TimeText time{text};
  const std::chrono::year_month_day day = time.day();
  if (time.failed || !day.ok()) return std::nullopt;
  Instant found{.seconds = std::chrono::sys_days(day).time_since_epoch().count() * kSecondsOfDay,
                .day = text.substr(0, 10),
                .has_time = time.take('T') || time.take(' ') || time.take('t')};
  if (found.has_time) {
    found.seconds += time.two_digits(23) * 3600;
    if (time.take(':')) found.seconds += time.two_digits(59) * 60;
    if (time.take(':')) {
      found.seconds += time.two_digits(59);
      if (time.take('.') || time.take(',')) found.fraction = time.fraction();
    }
    const int offset = time.zone();
    found.seconds -= offset;
    found.shifted = offset != 0;
  }
  if (time.failed || !time.rest.empty()) return std::nullopt;
  return found;
}

void Instant::append_sort_key(std::string& out) const {
  const std::int64_t of_day = (seconds % kSecondsOfDay + kSecondsOfDay) % kSecondsOfDay;
  // The "digit" 10 sorts behind 9, for the year 10000.
  const auto tens = [](std::int64_t number) { return static_cast<char>('0' + number / 10); };
  const auto ones = [](std::int64_t number) { return static_cast<char>('0' + number % 10); };
  if (shifted) {
    const std::chrono::year_month_day utc =
        std::chrono::sys_days(std::chrono::days((seconds - of_day) / kSecondsOfDay));
    const int year = int{utc.year()};
    const unsigned month{utc.month()};
    const unsigned date{utc.day()};
    out += {tens(year / 100), ones(year / 100), tens(year % 100), ones(year), '-'};
    out += {tens(month), ones(month), '-', tens(date), ones(date)};
  } else {
    out += day;
  }
  if (of_day == 0 && fraction.empty()) return;
  const std::int64_t hour = of_day / 3600;
  const std::int64_t minute = of_day / 60 % 60;
  out += {'T',          tens(hour), ones(hour),        ':',          tens(minute),
          ones(minute), ':',        tens(of_day % 60), ones(of_day), '.'};
  out += fraction;
  // Without its last zeros it sorts before any text that begins with this time.
  if (fraction.empty()) out.resize(out.size() - (of_day % 60 != 0 ? 1 : minute != 0 ? 4 : 7));
}

}  // namespace moldau::sql::internal
