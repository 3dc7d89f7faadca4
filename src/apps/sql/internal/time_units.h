// Which unit a count since 1970 has, as far as its size tells: each range is 1973 to 5138.
#pragma once

#include <initializer_list>

namespace moldau::sql::internal {

[[nodiscard]] inline bool like_seconds(double number) { return number >= 1e8 && number < 1e11; }
[[nodiscard]] inline bool like_milliseconds(double number) { return like_seconds(number / 1000); }

// From 1998 to 2103, in seconds or a finer unit. Other large numbers may be limits like 9999999999.
[[nodiscard]] inline bool like_recent_time(double number) {
  for (const double unit : {1.0, 1e3, 1e6, 1e9}) {
    if (number < 4.2e9 * unit) return number >= 9e8 * unit;
  }
  return false;
}

}  // namespace moldau::sql::internal
