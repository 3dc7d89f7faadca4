// ClusterTime is what a node knows of the time on which most nodes of its cluster agree. It ties
// that time to the monotonic clock, so a wall clock that leaps is found out at the next look, and
// no message has to come first. A plain value; any loop.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace moldau::rt {

// A clock that is further than this from the cluster's time is wrong.
inline constexpr base::Milliseconds64 kClockErrorMax = std::chrono::seconds(30);

// The machine's two clocks at one moment.
struct Clocks {
  base::Instant monotonic{};
  base::Timestamp wall{0};
};

class ClusterTime {
 public:
  // Nobody judges this machine's clock, so it is right: a client, or the only node.
  [[nodiscard]] static constexpr ClusterTime own() { return ClusterTime(kOwn); }
  // No majority has agreed on a time yet.
  [[nodiscard]] static constexpr ClusterTime unknown() { return ClusterTime(kUnknown); }
  [[nodiscard]] static ClusterTime agreed(base::Timestamp time, base::Instant at) {
    return ClusterTime(time.value() - milliseconds_of(at));
  }

  [[nodiscard]] bool is_agreed() const { return at_zero_ms_ != kOwn && at_zero_ms_ != kUnknown; }
  // By how much the wall clock is ahead; zero without an agreed time.
  [[nodiscard]] base::Milliseconds64 error_of(Clocks clocks) const {
    if (!is_agreed()) return {};
    return base::Milliseconds64(clocks.wall.value() - at_zero_ms_ -
                                milliseconds_of(clocks.monotonic));
  }
  [[nodiscard]] bool trusts(Clocks clocks) const {
    return at_zero_ms_ != kUnknown && std::chrono::abs(error_of(clocks)) <= kClockErrorMax;
  }
  // A trusted wall clock is preferred, because it does not step with each verdict.
  [[nodiscard]] base::Timestamp time_at(Clocks clocks) const {
    return trusts(clocks) ? clocks.wall : clocks.wall - error_of(clocks).count();
  }

 private:
  static constexpr std::int64_t kOwn = INT64_MIN;
  static constexpr std::int64_t kUnknown = INT64_MIN + 1;

  explicit constexpr ClusterTime(std::int64_t at_zero_ms) : at_zero_ms_(at_zero_ms) {}
  [[nodiscard]] static std::int64_t milliseconds_of(base::Instant at) {
    return at.since_start / std::chrono::milliseconds(1);
  }

  std::int64_t at_zero_ms_;  // one word, so that a loop can hold it in an atomic
};

}  // namespace moldau::rt
