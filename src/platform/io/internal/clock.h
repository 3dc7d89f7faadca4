// The machine's clocks; reading the time stays in user space (vdso).
#pragma once

#include <ctime>

#include "base/time.h"

namespace moldau::io::internal {

[[nodiscard]] inline base::Duration read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}
[[nodiscard]] inline base::Instant monotonic_now() { return {read_clock(CLOCK_MONOTONIC)}; }
[[nodiscard]] inline base::Timestamp wall_clock_now() {
  timespec time{};
  ::clock_gettime(CLOCK_REALTIME, &time);
  return base::Timestamp(static_cast<std::int64_t>(time.tv_sec) * 1000 + time.tv_nsec / 1'000'000);
}

}  // namespace moldau::io::internal
