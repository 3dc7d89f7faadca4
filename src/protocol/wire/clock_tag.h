// A tagged field of our own in DescribeQuorum. In a request a node reports its wall clock to the
// active controller, and the response has the time on which most nodes agree. Kafka neither sends
// nor reads it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "wire/quorum_tags.h"

namespace moldau::wire {

// The latest time that is accepted in these fields. It is low enough that no sum of two times
// overflows.
inline constexpr base::Timestamp kClockTimeMax{std::int64_t{1} << 60};

using ClockReport = ClockReportBody;

struct ClockVerdict {
  enum class Kind : std::uint8_t {
    kNone = 0,    // no majority agrees, or this is not the active controller
    kAlone = 1,   // no other node's clock counts
    kAgreed = 2,  // most nodes agree on `time`
  };

  Kind kind = Kind::kNone;
  // With kAgreed, the agreed time. With kNone, the time with which to stamp something that expires
  // later, or 0 until most voters have reported their clocks.
  base::Timestamp time{0};
  std::int64_t ticket = -1;
  // The controllers whose clocks are wrong. Clients cannot reach those nodes, so the broker that
  // gets this response reports them among its own health problems.
  std::vector<base::BrokerId> wrong_controllers = {};
  // The next two are set only with kNone. They are 0 if the controller does not know or does not
  // send them.
  base::Timestamp reached{0};  // the true time is at least this late
  base::Timestamp slowest{0};  // the earliest clock of the nodes that run
};

[[nodiscard]] inline UnknownTag clock_tag(const ClockReport& report) {
  return clock_report_body_tag(report);
}

[[nodiscard]] inline UnknownTag clock_tag(const ClockVerdict& verdict) {
  return clock_verdict_body_tag({.verdict = std::to_underlying(verdict.kind),
                                 .time = verdict.time,
                                 .ticket = verdict.ticket,
                                 .wrong_controllers = verdict.wrong_controllers});
}

[[nodiscard]] inline UnknownTag clock_bounds_tag(const ClockVerdict& verdict) {
  return clock_bounds_body_tag({.reached = verdict.reached, .slowest = verdict.slowest});
}

[[nodiscard]] inline std::optional<ClockReport> clock_report_in(const UnknownTags& tags) {
  const auto report = clock_report_body_in(tags);
  if (!report || report->time < base::Timestamp(0) || report->time > kClockTimeMax)
    return std::nullopt;
  return report;
}

// Returns the controller's verdict on the time from a response's `tags`, or nothing if the
// controller does not compare clocks. A verdict with invalid values is returned as kNone.
[[nodiscard]] inline std::optional<ClockVerdict> clock_verdict_in(const UnknownTags& tags) {
  auto body = clock_verdict_body_in(tags);
  if (!body) return std::nullopt;
  if (body->verdict > std::to_underlying(ClockVerdict::Kind::kAgreed)) return ClockVerdict{};
  const auto [reached, slowest] = clock_bounds_body_in(tags).value_or(ClockBoundsBody());
  for (const base::Timestamp time : {body->time, reached, slowest}) {
    if (time < base::Timestamp(0) || time > kClockTimeMax) return ClockVerdict{};
  }
  return ClockVerdict{.kind = static_cast<ClockVerdict::Kind>(body->verdict),
                      .time = body->time,
                      .ticket = body->ticket,
                      .wrong_controllers = std::move(body->wrong_controllers),
                      .reached = reached,
                      .slowest = slowest};
}

}  // namespace moldau::wire
