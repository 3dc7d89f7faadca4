// When a broker that others may have replaced lets its clients go. Pure; any loop.
#pragma once

#include <chrono>

#include "base/time.h"

namespace moldau::broker {

// A client dials a far broker only while all near ones turn it away. So this outlasts the time by
// which the brokers of a site, and the connections of one, differ in their start.
inline constexpr base::Duration kLetGoTime = std::chrono::seconds(4);
// In the rest of it the broker serves. It cannot tell whether it is cut off or the last one left,
// and then clients still need the leaders that it has. Some, as kcat, end when their only broker
// closes, so each period is twice as long as the one before.
inline constexpr base::Duration kLetGoPeriodMin = std::chrono::seconds(16);
inline constexpr base::Duration kLetGoPeriodMax = 128 * kLetGoPeriodMin;

[[nodiscard]] inline bool is_time_to_let_go(base::Duration without_session) {
  base::Duration period = kLetGoPeriodMin;
  for (; period < kLetGoPeriodMax && without_session >= period; period *= 2) {
    without_session -= period;
  }
  return without_session % period < kLetGoTime;
}

}  // namespace moldau::broker
