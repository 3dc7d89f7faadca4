// What a node goes by after a row of verdicts, and when its clock leaps between them.
#include "membership/clock_standing.h"

#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

enum class Said : std::uint8_t {
  kNoTag,
  kNoMajority,
  kAlone,
  kTrueTime,
  kWeekAhead,
  kLateWeekAhead
};
constexpr std::int64_t kWeekMs = 604'800'000;

base::Timestamp true_time_at(base::Instant now) {
  return base::Timestamp(1'800'000'000'000 + now.since_start / 1ms);
}

void hear(ClockStanding& standing, Said said, base::Instant now) {
  using Kind = wire::ClockVerdict::Kind;
  std::optional<wire::ClockVerdict> verdict;
  if (said == Said::kNoMajority) verdict.emplace();
  if (said == Said::kAlone) verdict = {.kind = Kind::kAlone};
  if (said >= Said::kTrueTime) verdict = {.kind = Kind::kAgreed, .time = true_time_at(now)};
  if (said >= Said::kWeekAhead) verdict->time = verdict->time + kWeekMs;
  standing.received(verdict, said == Said::kLateWeekAhead ? now - 11s : now, now);
}

TEST(ClockStanding, FollowsTheLastMajority) {
  using enum Said;
  struct Row {
    const char* name;
    std::vector<Said> verdicts;
    std::int64_t clock_ahead_ms;  // an hour after the last of them
    bool expires;
    std::int64_t stamps_ahead_ms;
    std::string trouble;
  };
  const Row rows[] = {
      {"before the first verdict", {}, kWeekMs, false, kWeekMs, ""},
      {"right, and cut off since", {kTrueTime}, 0, true, 0, ""},
      {"a little off", {kTrueTime}, 30'000, true, 30'000, ""},
      {"ahead", {kTrueTime}, 31'000, false, 0, "31 s ahead of"},
      {"behind", {kTrueTime}, -kWeekMs, false, 0, "604800 s behind"},
      {"two disagree from the start", {kNoMajority}, 0, false, 0, "no majority"},
      {"the other of two has leapt", {kTrueTime, kNoMajority}, 0, true, 0, ""},
      {"this one of two has leapt", {kTrueTime, kNoMajority}, kWeekMs, false, 0, "ahead"},
      {"all have leapt", {kTrueTime, kWeekAhead}, kWeekMs, true, kWeekMs, ""},
      {"a late verdict", {kTrueTime, kLateWeekAhead}, kWeekMs, false, 0, "ahead"},
      {"the only node", {kAlone}, kWeekMs, true, kWeekMs, ""},
      {"a second node disagrees", {kAlone, kNoMajority}, 0, false, 0, "no majority"},
      {"a controller that does not judge", {kTrueTime, kNoTag}, kWeekMs, true, kWeekMs, ""},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(row.name);
    ClockStanding standing;
    base::Instant now{1min};
    for (const Said said : row.verdicts) hear(standing, said, now = now + 1s);
    now = now + 1h;
    const rt::Clocks clocks{.monotonic = now, .wall = true_time_at(now) + row.clock_ahead_ms};
    EXPECT_EQ(standing.time().trusts(clocks), row.expires);
    EXPECT_EQ(standing.time().time_at(clocks) - true_time_at(now), row.stamps_ahead_ms);
    const std::string trouble = standing.trouble(clocks);
    EXPECT_TRUE(row.trouble.empty() ? trouble.empty() : trouble.contains(row.trouble)) << trouble;
    const wire::ClockReport report = standing.report(base::BrokerId(1), clocks);
    EXPECT_EQ(report.time, clocks.wall) << "or a majority could never move";
    EXPECT_EQ(report.wrong, !row.trouble.empty());
  }
}

TEST(ClockStanding, ReportsNoTroubleWhileTheOtherNodesStart) {
  ClockStanding standing;
  const base::Instant start{1min};
  hear(standing, Said::kNoMajority, start);
  hear(standing, Said::kNoMajority, start + 4s);
  EXPECT_EQ(standing.trouble({.monotonic = start + 4s}), "");
  EXPECT_NE(standing.trouble({.monotonic = start + kClockVerdictPatience}), "");
}

}  // namespace
}  // namespace moldau::broker
