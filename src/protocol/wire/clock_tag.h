// A tagged field of our own in DescribeQuorum. In a request a node reports its wall clock to the
// active controller, and the response has the time on which most nodes agree. Kafka neither sends
// nor reads it. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as are the contents. A reader ignores bytes behind a report.
inline constexpr std::uint32_t kClockTag = 19'835;
inline constexpr std::uint32_t kClockBoundsTag = 19'836;  // beside a verdict
// No sum of two such times overflows.
inline constexpr base::Timestamp kClockTimeMax{std::int64_t{1} << 60};

struct ClockReport {
  base::BrokerId node = base::kNoBroker;
  base::Timestamp time{0};
  std::int64_t ticket = -1;  // of the last verdict
  bool wrong = false;        // the node's health says that its clock is in doubt
};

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
  Writer out;
  out.i32(report.node.value());
  out.i64(report.time.value());
  out.i64(report.ticket);
  out.i8(report.wrong ? 1 : 0);
  return finish_tag(kClockTag, out);
}

[[nodiscard]] inline UnknownTag clock_tag(const ClockVerdict& verdict) {
  Writer out;
  out.i8(static_cast<std::int8_t>(verdict.kind));
  out.i64(verdict.time.value());
  out.i64(verdict.ticket);
  for (const base::BrokerId node : verdict.wrong_controllers) out.i32(node.value());
  return finish_tag(kClockTag, out);
}

[[nodiscard]] inline UnknownTag clock_bounds_tag(const ClockVerdict& verdict) {
  Writer out;
  out.i64(verdict.reached.value());
  out.i64(verdict.slowest.value());
  return finish_tag(kClockBoundsTag, out);
}

[[nodiscard]] inline std::optional<ClockReport> clock_report_in(const UnknownTags& tags) {
  constexpr std::size_t kBytes = 4 + 8 + 8 + 1;
  const base::SharedBytes content = tag_content(tags, kClockTag);
  if (content.size() < kBytes) return std::nullopt;
  Reader in(content);
  const ClockReport report{.node = base::BrokerId(in.i32()),
                           .time = base::Timestamp(in.i64()),
                           .ticket = in.i64(),
                           .wrong = in.i8() != 0};
  if (report.time < base::Timestamp(0) || report.time > kClockTimeMax) return std::nullopt;
  return report;
}

// Nothing when the controller does not judge clocks. A verdict that makes no sense is kNone.
[[nodiscard]] inline std::optional<ClockVerdict> clock_verdict_in(const UnknownTags& tags) {
  constexpr std::size_t kBytes = 1 + 8 + 8;
  const base::SharedBytes content = tag_content(tags, kClockTag);
  if (content.size() < kBytes) return std::nullopt;
  Reader in(content);
  ClockVerdict verdict{.kind = static_cast<ClockVerdict::Kind>(in.i8()),
                       .time = base::Timestamp(in.i64()),
                       .ticket = in.i64()};
  if (const base::SharedBytes more = tag_content(tags, kClockBoundsTag); more.size() >= 8 + 8) {
    Reader bounds(more);
    verdict.reached = base::Timestamp(bounds.i64());
    verdict.slowest = base::Timestamp(bounds.i64());
  }
  if (verdict.kind > ClockVerdict::Kind::kAgreed) return ClockVerdict{};
  for (const base::Timestamp time : {verdict.time, verdict.reached, verdict.slowest}) {
    if (time < base::Timestamp(0) || time > kClockTimeMax) return ClockVerdict{};
  }
  while (in.remaining() >= sizeof(std::int32_t)) verdict.wrong_controllers.emplace_back(in.i32());
  return verdict;
}

}  // namespace moldau::wire
