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

// No sum of two such times overflows.
inline constexpr base::Timestamp kClockTimeMax{std::int64_t{1} << 60};

using ClockReport = ClockReportBody;

struct ClockVerdict {
  enum class Kind : std::uint8_t {
    kNone = 0,    // no majority agrees, or this is not the active controller
    kAlone = 1,   // no other node has a say
    kAgreed = 2,  // on `time`
  };

  Kind kind = Kind::kNone;
  // With kNone, the time to stamp by, or 0 until most voters have reported.
  base::Timestamp time{0};
  std::int64_t ticket = -1;
  // Clients do not reach these nodes, so the broker that gets this verdict speaks for them.
  std::vector<base::BrokerId> wrong_controllers = {};
  // These two with kNone. They are 0 when the controller does not know or does not tell.
  base::Timestamp reached{0};  // it is at least this late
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

// Nothing when the controller does not judge clocks. A verdict that makes no sense is kNone.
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
