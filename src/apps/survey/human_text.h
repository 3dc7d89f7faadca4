// Sizes, counts and durations as findings and tables word them. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"

namespace moldau::survey {

// "12.3 MB", "950 B"; decimal units.
[[nodiscard]] std::string human_bytes(double bytes);
// "1,234,567".
[[nodiscard]] std::string human_count(std::uint64_t count);
// "1.25 ms", "3.40 s", "1m 30s", "2h 5m", "3d 0h"; from a minute on rounded down.
[[nodiscard]] std::string human_duration(base::Duration duration);

}  // namespace moldau::survey
