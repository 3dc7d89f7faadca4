// ClusterTime is what a node knows of its cluster's time: that it lies between two clocks, which
// are one when most nodes agree. It ties them to the monotonic clock, so a wall clock that leaps is
// found out at the next look, and no message has to come first. Plain values; any loop.
#pragma once

#include <algorithm>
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

// A time that the monotonic clock carries forward.
class CarriedTime {
 public:
  // Whatever the machine's wall clock shows.
  [[nodiscard]] static constexpr CarriedTime own() { return CarriedTime(kOwn); }
  // Always 0, by which nothing is old.
  [[nodiscard]] static constexpr CarriedTime none() { return CarriedTime(kNone); }
  CarriedTime(base::Timestamp time, base::Instant at)
      : at_zero_ms_(time.value() - milliseconds_of(at)) {}

  // A wall clock that is near is preferred, because it does not step with each verdict.
  [[nodiscard]] base::Timestamp at(Clocks clocks) const {
    if (at_zero_ms_ == kOwn) return clocks.wall;
    if (at_zero_ms_ == kNone) return base::Timestamp(0);
    const base::Timestamp time(at_zero_ms_ + milliseconds_of(clocks.monotonic));
    const base::Milliseconds64 error(clocks.wall - time);
    return std::chrono::abs(error) <= kClockErrorMax ? clocks.wall : time;
  }

  friend bool operator==(CarriedTime, CarriedTime) = default;

 private:
  static constexpr std::int64_t kOwn = INT64_MIN;
  static constexpr std::int64_t kNone = INT64_MIN + 1;

  explicit constexpr CarriedTime(std::int64_t at_zero_ms) : at_zero_ms_(at_zero_ms) {}
  [[nodiscard]] static std::int64_t milliseconds_of(base::Instant at) {
    return at.since_start / std::chrono::milliseconds(1);
  }

  std::int64_t at_zero_ms_;  // one word, so that a loop can hold it in an atomic
};

// The time at one moment, in ascending order. All four are equal in a healthy cluster.
struct TimeBounds {
  base::Timestamp earliest{0};  // what is old by it expires
  base::Timestamp likely{0};    // the machine's clock, unless that is known to be wrong
  // For what expires later. It is not `latest`, by which one clock would hold up expiry for years.
  base::Timestamp stamp{0};
  base::Timestamp latest{0};  // what is beyond it lies in the future

  // False while nothing vouches for any clock. Nothing is old then, and `stamp` may be far behind.
  [[nodiscard]] bool is_known() const { return earliest > base::Timestamp(0); }
};

struct ClusterTime {
  CarriedTime low;
  CarriedTime high;

  // Nobody judges this machine's clock, so it is right: a client, or the only node.
  [[nodiscard]] static constexpr ClusterTime own() {
    return {.low = CarriedTime::own(), .high = CarriedTime::own()};
  }
  [[nodiscard]] static constexpr ClusterTime unknown() {
    return {.low = CarriedTime::none(), .high = CarriedTime::own()};
  }
  [[nodiscard]] static ClusterTime agreed(base::Timestamp time, base::Instant at) {
    return {.low = {time, at}, .high = {time, at}};
  }

  [[nodiscard]] bool is_agreed() const { return low == high && low != CarriedTime::own(); }
  [[nodiscard]] TimeBounds at(Clocks clocks) const {
    const base::Timestamp from = low.at(clocks);
    const base::Timestamp upto = std::max(from, high.at(clocks));
    return {.earliest = std::min(clocks.wall, from),
            .likely = std::clamp(clocks.wall, from, upto),
            .stamp = upto,
            .latest = std::max(clocks.wall, upto)};
  }
};

}  // namespace moldau::rt
