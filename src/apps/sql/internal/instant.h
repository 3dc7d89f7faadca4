// Which texts SQL takes for points in time, and how they sort. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/iso_time.h"

namespace moldau::sql::internal {

// A cheap test for the shape of a date. Most text that is not a time fails it.
[[nodiscard]] inline bool may_be_instant(std::string_view text) {
  return text.size() >= 10 && text[4] == '-' && text[7] == '-';
}

using Instant = base::IsoTime;

// Parses an ISO 8601 time, or returns nullopt. It rejects a leap second, as SQLite's functions do.
[[nodiscard]] inline std::optional<Instant> instant_of(std::string_view text) {
  return Instant::of(text, ~Instant::kLeapSecond);
}
// Whether the text begins with a date like 2026-01-31.
[[nodiscard]] bool begins_with_day(std::string_view text);
// Whether the text begins with a date and an hour, whatever follows.
[[nodiscard]] bool resembles_instant(std::string_view text);
// Appends the instant in one canonical spelling in UTC. Such keys sort by time, and also sort
// correctly against a partial date like '2026-02'.
void append_sort_key(std::string& out, const Instant& instant);

}  // namespace moldau::sql::internal
