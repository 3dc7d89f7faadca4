// Which time a set of clocks agrees on, and whose silence counts.
#include "controller/clock_judge.h"

#include "controller/internal/controller_fixture.h"
#include "metadata/expiry_feature.h"

namespace moldau::controller {
namespace {

using Kind = wire::ClockVerdict::Kind;
constexpr std::int64_t kTrueTime = 1'800'000'000'000;
constexpr std::int64_t kWeekSeconds = 604'800;

TEST(ClockMajority, IsMoreThanHalfOfAllNodes) {
  struct Row {
    const char* name;
    std::vector<std::int64_t> seconds;
    std::size_t nodes;
    std::optional<std::int64_t> agreed;
  };
  const Row rows[] = {
      {"nobody has reported", {}, 3, std::nullopt},
      {"all are right", {2, 0, 1}, 3, 1},
      {"one is ahead", {0, kWeekSeconds, 1}, 3, 1},
      {"one is behind", {0, -kWeekSeconds, 1}, 3, 0},
      {"most have leapt together", {kWeekSeconds, 0, kWeekSeconds}, 3, kWeekSeconds},
      {"all differ", {0, 100, 200}, 3, std::nullopt},
      {"two just agree", {0, 30}, 2, 0},
      {"two just disagree", {0, 31}, 2, std::nullopt},
      {"two against two", {0, 0, 100, 100}, 4, std::nullopt},
      {"two of three, the third away", {0, 1}, 3, 0},
      {"two disagree, the third away", {0, kWeekSeconds}, 3, std::nullopt},
      {"the first of three to start", {kWeekSeconds}, 3, std::nullopt},
      {"two of five are wrong alike", {900, 900, 0, 1, 2}, 5, 2},
      {"those two and one that is right", {900, 900, 0}, 5, std::nullopt},
  };
  for (const Row& row : rows) {
    std::vector<base::Timestamp> times;
    for (const std::int64_t second : row.seconds) times.emplace_back(kTrueTime + second * 1000);
    std::optional<std::int64_t> agreed;
    if (const auto time = time_of_majority(times, row.nodes)) {
      agreed = (time->value() - kTrueTime) / 1000;
    }
    EXPECT_EQ(agreed, row.agreed) << row.name;
  }
}

class JudgedClocks : public ControllerTest {
 protected:
  void join(int id) {
    auto request = registration(id);
    request.features.emplace_back().name = metadata::kExpiryFeature;
    epochs_[id] = serve(request).broker_epoch;
    ASSERT_FALSE(beat(id).is_fenced);
  }
  wire::ClockVerdict send(const wire::ClockReport& report) {
    return judge_.judge(report, controller_.image(), voters_, now_);
  }
  // The first report only gets a ticket.
  wire::ClockVerdict report(int id, std::int64_t ahead_seconds = 0, bool wrong = false) {
    wire::ClockReport own{
        .node = BrokerId(id), .time = true_time() + ahead_seconds * 1000, .wrong = wrong};
    own.ticket = send(own).ticket;
    return send(own);
  }
  [[nodiscard]] base::Timestamp true_time() const {
    return base::Timestamp(kTrueTime + now_.since_start / milliseconds(1));
  }

  ClockJudge judge_;
  std::vector<BrokerId> voters_;
};

TEST_F(JudgedClocks, DoNotWaitForBrokersThatNeverReport) {
  join(1);
  start_broker(2);
  start_broker(3);
  EXPECT_EQ(report(1).kind, Kind::kAlone);
}

TEST_F(JudgedClocks, WaitForAFencedBrokerOnlyWhileItHasAReplica) {
  join(1);
  join(2);
  EXPECT_EQ(report(1).kind, Kind::kNone);
  beat(2, true);
  EXPECT_EQ(report(1).kind, Kind::kAlone);
  beat(2);
  create("t", 1, 2);
  beat(2, true);
  EXPECT_EQ(report(1).kind, Kind::kNone);
}

TEST_F(JudgedClocks, ThatNeverAgreedHaveALowerBoundOnlyFromMostNodes) {
  join(1);
  join(2);
  voters_.emplace_back(1);
  EXPECT_EQ(report(1, kWeekSeconds).kind, Kind::kNone);
  EXPECT_EQ(report(1, kWeekSeconds).reached, base::Timestamp(0));
  EXPECT_EQ(report(2).reached, true_time());
}

// Guards: wrong-clock
TEST_F(JudgedClocks, OfAMinorityAreBoundedByTheTimeInTheLog) {
  constexpr std::int64_t kYears = 200 * kWeekSeconds;
  constexpr std::int64_t kOutage = 600;
  for (const int id : {1, 2, 3, 4}) join(id);
  voters_.emplace_back(1);
  for (const int id : {1, 2, 3}) report(id);
  std::vector<metadata::Record> batch{{.record = wire::NoOpRecord(), .version = 0}};
  judge_.write_to(batch, now_);
  now_ = now_ + seconds(kOutage);
  struct Row {
    const char* name;
    std::vector<std::int64_t> clocks;  // seconds ahead, as the stamp is
    std::int64_t stamp;
    bool bounded = true;
  };
  const Row rows[] = {
      {"right", {0}, 0},
      {"years ahead", {kYears}, kYears},
      {"years ahead beside a right one", {kYears, 0}, 0},
      {"one has stood still", {-kOutage, 0}, 0},
      {"behind", {-kWeekSeconds}, -kOutage},
      {"reset", {-kYears}, -kOutage, false},
      {"reset beside a right one", {-kYears, 0}, 0},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(row.name);
    judge_ = {};
    judge_.replay(batch, now_);
    wire::ClockVerdict verdict;
    for (int id = 0; const std::int64_t ahead : row.clocks) verdict = report(++id, ahead);
    EXPECT_EQ(verdict.kind, Kind::kNone);
    EXPECT_EQ(verdict.time, true_time() + row.stamp * 1000);
    EXPECT_EQ(verdict.reached, row.bounded ? true_time() - kOutage * 1000 : base::Timestamp(0));
  }
}

TEST_F(JudgedClocks, AreCarriedForwardUntilTheirReportsAreOld) {
  for (const int id : {1, 2, 3}) join(id);
  report(2);
  report(3);
  now_ = now_ + kClockReportLife;
  EXPECT_EQ(report(1, kWeekSeconds).time, true_time());
  now_ = now_ + milliseconds(1);
  EXPECT_EQ(report(1, kWeekSeconds).kind, Kind::kNone);
}

TEST_F(JudgedClocks, DoNotCountWhenTheirReportsHaveWaitedForAPausedController) {
  for (const int id : {1, 2, 3}) join(id);
  wire::ClockReport late{.node = BrokerId(2), .time = true_time(), .ticket = report(2).ticket};
  now_ = now_ + std::chrono::minutes(5);
  send(late);
  late.node = BrokerId(3);
  EXPECT_EQ(send(late).kind, Kind::kNone);
}

TEST_F(JudgedClocks, ThatDisagreeGiveTheLatestOnceMostVotersHaveReported) {
  for (const int id : {1, 2, 3}) {
    join(id);
    voters_.emplace_back(id);
  }
  EXPECT_EQ(report(1, -kWeekSeconds).time, base::Timestamp(0));
  report(2);
  const wire::ClockVerdict verdict = report(1, -kWeekSeconds);
  EXPECT_EQ(verdict.kind, Kind::kNone);
  EXPECT_EQ(verdict.time, true_time());
}

TEST_F(JudgedClocks, OfControllersAreNamedToOneBroker) {
  for (const int id : {1, 2, 3}) join(id);
  report(1);
  report(3, kWeekSeconds, true);
  report(100, kWeekSeconds, true);
  report(101);
  EXPECT_EQ(report(1).wrong_controllers, std::vector{BrokerId(100)});
  EXPECT_TRUE(report(2).wrong_controllers.empty());
}

TEST(ClockTag, GivesNoTimeThatMakesNoSense) {
  const base::Timestamp huge(INT64_MAX);
  EXPECT_FALSE(wire::clock_report_in({wire::clock_tag(wire::ClockReport{.time = huge})}));
  EXPECT_FALSE(wire::clock_verdict_in({}));
  for (const wire::ClockVerdict& odd : {wire::ClockVerdict{.kind = Kind::kAgreed, .time = huge},
                                        wire::ClockVerdict{.kind = Kind::kAgreed, .reached = huge},
                                        wire::ClockVerdict{.kind = static_cast<Kind>(200)}}) {
    EXPECT_EQ(
        wire::clock_verdict_in({wire::clock_tag(odd), wire::clock_bounds_tag(odd)}).value().kind,
        Kind::kNone);
  }
}

}  // namespace
}  // namespace moldau::controller
