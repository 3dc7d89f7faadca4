// Which unit a count since 1970 has, as far as its size tells: each range is 1973 to 5138.
#pragma once

namespace moldau::sql::internal {

[[nodiscard]] inline bool like_seconds(double number) { return number >= 1e8 && number < 1e11; }
[[nodiscard]] inline bool like_milliseconds(double number) { return like_seconds(number / 1000); }

}  // namespace moldau::sql::internal
