#include "sql/internal/counted_time.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

namespace moldau::sql::internal {
namespace {

// The digits of a second that the unit has, and how many of it make a second.
std::pair<int, std::int64_t> precision_of(serde::CountOf unit) {
  using enum serde::CountOf;
  if (unit == kMillis || unit == kMillisOfDay) return {3, 1'000};
  if (unit == kMicros || unit == kMicrosOfDay) return {6, 1'000'000};
  return {9, 1'000'000'000};
}

}  // namespace

std::int64_t count_of_one_day(serde::CountOf unit) {
  return unit == serde::CountOf::kDays ? 1 : precision_of(unit).second * 86'400;
}

std::string text_of_count(std::int64_t count, serde::CountOf unit) {
  constexpr std::int64_t kDayOfYear0 = -719'528;
  constexpr std::int64_t kDayOfYear10000 = 2'932'897;
  const auto [places, second] = precision_of(unit);
  const std::int64_t day = count_of_one_day(unit);
  const std::int64_t days = count / day - (count % day < 0 ? 1 : 0);
  if (days < kDayOfYear0 || days >= kDayOfYear10000) return days < 0 ? "-infinity" : "infinity";
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  std::string text = fmt::format("{:04}-{:02}-{:02}", int{date.year()}, unsigned{date.month()},
                                 unsigned{date.day()});
  if (unit == serde::CountOf::kDays) return text;
  const std::int64_t ticks = (count % day + day) % day;
  const std::int64_t seconds = ticks / second;
  return text + fmt::format("T{:02}:{:02}:{:02}.{:0{}}", seconds / 3600, seconds / 60 % 60,
                            seconds % 60, ticks % second, places);
}

std::string count_in_unit(std::int64_t count, serde::CountOf from, serde::CountOf to) {
  // PostgreSQL's infinities have these counts in each unit.
  if (count == 9'223'372'036'825'200'000 || count == -9'223'372'036'832'400'000)
    return std::to_string(count);
  constexpr std::int64_t kPlaces = 1'000'000'000'000'000;
  const __int128_t ticks = (count < 0 ? -__int128_t{count} : count) * count_of_one_day(to);
  const std::int64_t day = count_of_one_day(from);
  return fmt::format("{}{}.{:015}", count < 0 ? "-" : "", ticks / day, ticks % day * kPlaces / day);
}

std::string key_of_count(std::int64_t count, serde::CountOf unit) {
  const std::string text = text_of_count(count, unit);
  const bool has_no_date = is_of_day(unit) && text.starts_with(kDateOfTimesOfDay);
  return text.substr(has_no_date ? kDateOfTimesOfDay.size() : 0);
}

std::string_view without_time_marks(std::string_view json, std::string& scratch) {
  if (!json.contains(serde::kTimeMark)) return json;
  scratch.clear();
  for (bool in_string = false; !json.empty();) {
    std::size_t size = json[0] == '\\' ? std::min<std::size_t>(2, json.size()) : 1;
    if (json[0] == '"') in_string = !in_string;
    if (!in_string && json.starts_with(serde::kTimeMark)) {
      size = std::min(json.find_first_not_of("0123456789", serde::kTimeMark.size()), json.size());
      std::string_view exponent = json.substr(0, size);
      serde::take_time_mark(exponent);
      scratch += exponent;
    } else {
      scratch += json.substr(0, size);
    }
    json.remove_prefix(size);
  }
  return scratch;
}

}  // namespace moldau::sql::internal
