// QuotaRate is how much a client had lately, and says for how long it has to pause when that is
// more than it may have. The time is cut into windows; a rate looks at as many of them as the
// settings say, so that a burst after a pause is free up to the limit of all windows together. One
// owner. Source: SampledStat.java, Rate.java, QuotaUtils.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.h"

namespace moldau::security {

struct QuotaWindows {
  std::int32_t count = 11;                                // quota.window.num
  base::Milliseconds64 length = std::chrono::seconds(1);  // quota.window.size.seconds

  [[nodiscard]] base::Milliseconds64 total() const { return count * length; }
};

class QuotaRate {
 public:
  // Adds `value` and yields the pause after which the rate is back at `limit` (a second), if
  // nothing is added meanwhile: zero while it is not above it.
  [[nodiscard]] base::Milliseconds64 add(double value, double limit, const QuotaWindows& windows,
                                         base::Instant now);
  // Undoes an add() of the same instant: the client did not get it after all.
  void take_back(double value) { samples_[current_].value -= value; }
  // Nothing of it counts any more: it is as good as a new one.
  [[nodiscard]] bool expired(const QuotaWindows& windows, base::Instant now) const;

 private:
  struct Sample {
    base::Milliseconds64 start{0};
    base::Milliseconds64 last{0};  // when something was added
    double value = 0;
  };

  void put(double value, const QuotaWindows& windows, base::Milliseconds64 now);
  [[nodiscard]] base::Milliseconds64 measured_time(const QuotaWindows& windows,
                                                   base::Milliseconds64 now) const;

  std::vector<Sample> samples_;  // a ring, with one more than there are windows
  std::size_t current_ = 0;
};

}  // namespace moldau::security
