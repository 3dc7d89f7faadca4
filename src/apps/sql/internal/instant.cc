#include "sql/internal/instant.h"

#include <chrono>

namespace moldau::sql::internal {
namespace {

constexpr std::int64_t kSecondsOfDay = 86'400;

}  // namespace

bool resembles_instant(std::string_view text) {
  const auto has_digit = [text](std::size_t at) { return text[at] >= '0' && text[at] <= '9'; };
  return may_be_instant(text) && text.size() > 12 && has_digit(0) && has_digit(12) &&
         (text[10] == 'T' || text[10] == 't' || text[10] == ' ');
}

void append_sort_key(std::string& out, const Instant& instant) {
  const std::int64_t seconds = instant.seconds;
  const std::string_view fraction = instant.fraction;
  const std::int64_t of_day = (seconds % kSecondsOfDay + kSecondsOfDay) % kSecondsOfDay;
  // The "digit" 10 sorts behind 9, for the year 10000.
  const auto tens = [](std::int64_t number) { return static_cast<char>('0' + number / 10); };
  const auto ones = [](std::int64_t number) { return static_cast<char>('0' + number % 10); };
  if (instant.shifted) {
    const std::chrono::year_month_day utc =
        std::chrono::sys_days(std::chrono::days((seconds - of_day) / kSecondsOfDay));
    const int year = int{utc.year()};
    const unsigned month{utc.month()};
    const unsigned date{utc.day()};
    out += {tens(year / 100), ones(year / 100), tens(year % 100), ones(year), '-'};
    out += {tens(month), ones(month), '-', tens(date), ones(date)};
  } else {
    out += instant.day;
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
