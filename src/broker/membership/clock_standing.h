// ClockStanding is what a node makes of the active controller's verdicts about the time
// (controller/clock_judge.h). Pure.
//
// A time that was agreed holds until another is. So a node that is cut off, or whose peers
// disagree, goes on expiring for as long as its wall clock keeps step with its monotonic one.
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
  // For what expires later. Until a majority agrees, it is the latest clock of the nodes that run,
  // because a stamp that is late loses nothing. Nothing before a verdict has told either.
  [[nodiscard]] std::optional<rt::ClusterTime> stamp_time() const { return stamp_time_; }
  [[nodiscard]] wire::ClockReport report(base::BrokerId self, rt::Clocks clocks) const;
  // The response to a report of the time `sent`. Nothing: the controller does not judge clocks.
  void received(const std::optional<wire::ClockVerdict>& verdict, base::Instant sent,
                base::Instant now);
  // Why the node expires nothing; empty when it does, before the first verdict, and during the
  // patience.
  [[nodiscard]] std::string trouble(rt::Clocks clocks) const;

 private:
  rt::ClusterTime time_ = rt::ClusterTime::unknown();
  std::optional<rt::ClusterTime> stamp_time_;
  std::optional<base::Instant> unknown_since_;  // the first of the verdicts without a time
  std::int64_t ticket_ = -1;
};

}  // namespace moldau::broker
