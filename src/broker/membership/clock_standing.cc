// From verdicts to the time that a node goes by.
#include "membership/clock_standing.h"

#include <algorithm>

#include "controller/clock_judge.h"

namespace moldau::broker {

static_assert(controller::kClockAgreement == rt::kClockErrorMax);

wire::ClockReport ClockStanding::report(base::BrokerId self, rt::Clocks clocks) const {
  return {.node = self,
          .time = std::max(clocks.wall, base::Timestamp(0)),
          .ticket = ticket_,
          .wrong = !trouble(clocks).empty()};
}

void ClockStanding::received(const std::optional<wire::ClockVerdict>& verdict, base::Instant sent,
                             base::Instant now) {
  using Kind = wire::ClockVerdict::Kind;
  if (verdict) ticket_ = verdict->ticket;
  const bool fresh = now - sent <= controller::kClockReportLife;
  if (!verdict || verdict->kind == Kind::kAlone) {
    stamp_time_ = time_ = rt::ClusterTime::own();
    unknown_since_.reset();
  } else if (verdict->kind == Kind::kAgreed && fresh) {
    stamp_time_ = time_ = rt::ClusterTime::agreed(verdict->time, now);
    unknown_since_.reset();
  } else if (!time_.is_agreed()) {
    if (!unknown_since_) {
      time_ = rt::ClusterTime::unknown();
      stamp_time_.reset();
      unknown_since_ = now;
    }
    if (fresh && verdict->time > base::Timestamp(0)) {
      stamp_time_ = rt::ClusterTime::agreed(verdict->time, now);
    }
  }
}

std::string ClockStanding::trouble(rt::Clocks clocks) const {
  if (time_.trusts(clocks)) return {};
  if (!time_.is_agreed()) {
    if (!unknown_since_ || clocks.monotonic - *unknown_since_ < kClockVerdictPatience) return {};
    return "no majority of the nodes has agreed on the time, because their clocks differ or too "
           "many of them are away";
  }
  const auto error = std::chrono::round<std::chrono::seconds>(time_.error_of(clocks));
  return "its clock is " + std::to_string(std::chrono::abs(error).count()) +
         (error.count() > 0 ? " s ahead of" : " s behind") +
         " the time on which most nodes last agreed";
}

}  // namespace moldau::broker
