// A point in time that is written as in ISO 8601, with any fraction of a second. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::sql::internal {

// A first look, which most other text fails.
[[nodiscard]] inline bool may_be_instant(std::string_view text) {
  return text.size() >= 10 && text[4] == '-' && text[7] == '-';
}

struct Instant {
  std::int64_t seconds = 0;   // since 1970
  std::string_view fraction;  // its digits, without zeros at the end
  std::string_view day;       // as it is written
  bool has_time = false;      // a bare date is its midnight
  bool shifted = false;       // from UTC, which is also the zone of a time that names none

  [[nodiscard]] static std::optional<Instant> of(std::string_view text);
  // Whether it begins with a day and an hour, whatever follows.
  [[nodiscard]] static bool resembles(std::string_view text);

  // One spelling in UTC. It sorts as the instants do, and in its place beside '2026-02'.
  void append_sort_key(std::string& out) const;
};

}  // namespace moldau::sql::internal
