// The times of Connect and Debezium, which are stored as a count of some unit. A query sees the
// count, except where only the time makes sense: in a function of dates, and beside a time that is
// text or has another unit. decode() marks the count with its unit (serde/marked_time.h). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "serde/marked_time.h"

namespace moldau::sql::internal {

[[nodiscard]] inline bool is_of_day(serde::CountOf unit) {
  return unit >= serde::CountOf::kMillisOfDay;
}

// A time of day has this date, as a count since midnight has in the functions of dates.
inline constexpr std::string_view kDateOfTimesOfDay = "1970-01-01T";

[[nodiscard]] std::int64_t count_of_one_day(serde::CountOf unit);

// A cheap test for the shape of a time of day.
[[nodiscard]] inline bool may_be_time_of_day(std::string_view text) {
  return text.size() >= 5 && text[2] == ':';
}

// In ISO 8601. Outside the years 0 to 9999 it is "infinity" or "-infinity", as in PostgreSQL, and
// these sort behind and before all dates.
[[nodiscard]] std::string text_of_count(std::int64_t count, serde::CountOf unit);

// The count in another unit, as a decimal with enough places to keep all counts apart.
[[nodiscard]] std::string count_in_unit(std::int64_t count, serde::CountOf from, serde::CountOf to);

// The text that a key has for this time, unless it has the count: a time of day has no date.
[[nodiscard]] std::string key_of_count(std::int64_t count, serde::CountOf unit);

// The JSON without its marks. The result points into `json`, or else into `scratch`.
[[nodiscard]] std::string_view without_time_marks(std::string_view json, std::string& scratch);

}  // namespace moldau::sql::internal
