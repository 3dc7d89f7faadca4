// ClockStanding is what a node makes of the active controller's verdicts about the time
// (controller/clock_judge.h). Pure.
//
// A time that was agreed holds until another is, or until all clocks that run have passed it, as
// after a sleep. So one clock that leaps moves no stamp, even when no majority is left.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "rt/cluster_time.h"
#include "wire/clock_tag.h"

namespace moldau::broker {

// So long a node may be without an agreed time before that counts as trouble.
inline constexpr base::Duration kClockVerdictPatience = std::chrono::seconds(5);

class ClockStanding {
 public:
  [[nodiscard]] rt::ClusterTime time() const { return time_; }
  // False until a verdict has told what to stamp by.
  [[nodiscard]] bool can_stamp() const {
    return time_.low != rt::CarriedTime::none() || time_.high != rt::CarriedTime::own();
  }
  [[nodiscard]] wire::ClockReport report(base::BrokerId self, rt::Clocks clocks) const;
  // The response to a report of the time `sent`. Nothing: the controller does not judge clocks.
  void received(const std::optional<wire::ClockVerdict>& verdict, base::Instant sent,
                base::Instant now);
  // Why the bounds differ; empty when they do not, before the first verdict, and during the
  // patience.
  [[nodiscard]] std::string trouble(rt::Clocks clocks) const;

 private:
  rt::ClusterTime time_ = rt::ClusterTime::unknown();
  std::optional<base::Instant> unknown_since_;  // the first of the verdicts without a majority
  std::int64_t ticket_ = -1;
};

}  // namespace moldau::broker
