#include "links/term_ends.h"

#include <initializer_list>
#include <utility>

#include <gtest/gtest.h>

namespace moldau::links {
namespace {

struct TermLog {
  using Starts = std::initializer_list<std::pair<int, int>>;
  static constexpr std::int64_t kByLog = -1;

  TermLog(Starts terms, Starts epochs, bool writes) {
    for (const auto& [epoch, start] : terms) {
      facts.terms.push_back({base::LeaderEpoch(epoch), base::Offset(start)});
    }
    for (const auto& [epoch, start] : epochs) {
      facts.leader_epoch = base::LeaderEpoch(epoch);
      log.assign(facts.leader_epoch, base::Offset(start));
    }
    facts.writes = writes;
  }

  [[nodiscard]] std::int64_t end_of(int epoch) const {
    return end_by_terms(base::LeaderEpoch(epoch), facts, log).value_or(base::kNoOffset).value();
  }

  TermFacts facts{.log_end = base::Offset(500)};
  logstate::LeaderEpochCache log;
};

TEST(TermEnds, AnEarlierTermEndsWhereTheNextBeginsWhateverElectionsTheMirrorHad) {
  const TermLog writer({{1000, 100}}, {{0, 0}, {1, 10}, {1000, 100}, {1001, 200}}, true);
  for (const int epoch : {0, 1, 999}) EXPECT_EQ(writer.end_of(epoch), 100);
  EXPECT_EQ(writer.end_of(1000), TermLog::kByLog);
  EXPECT_EQ(writer.end_of(1002), 500);
}

TEST(TermEnds, AMirrorLeavesThePresentTermOpen) {
  const TermLog mirror({{1000, 100}}, {{0, 0}, {1000, 40}, {1001, 200}}, false);
  EXPECT_EQ(mirror.end_of(0), 100);
  for (const int epoch : {1000, 1001, 1002}) EXPECT_EQ(mirror.end_of(epoch), INT64_MAX);
}

TEST(TermEnds, ARivalsEpochEndsWhereTheOwnTermBegins) {
  TermLog log({{1000, 100}}, {{0, 0}, {1000, 100}, {1001, 200}}, true);
  log.facts.above_rivals = base::LeaderEpoch(5000);
  for (const int epoch : {900, 1102, 4999}) EXPECT_EQ(log.end_of(epoch), 100);
  for (const int of_mirror : {1101, 5000}) EXPECT_EQ(log.end_of(of_mirror), 500);
  log.facts.writes = false;
  EXPECT_EQ(log.end_of(2001), INT64_MAX);
  EXPECT_EQ(log.end_of(2002), 100);
}

TEST(TermEnds, OnlyALogThatHasAnEarlierTermTellsItsRivals) {
  TermLog log({{1000, 100}, {9000, 300}}, {{0, 0}, {1000, 100}, {2500, 200}, {9000, 300}}, true);
  TermLog trimmed({{1000, 100}, {9000, 300}}, {{9000, 300}}, true);
  log.facts.above_rivals = trimmed.facts.above_rivals = base::LeaderEpoch(5000);
  for (const int epoch : {2400, 3500, 5000}) EXPECT_EQ(log.end_of(epoch), 300);
  EXPECT_EQ(log.end_of(3501), 100);
  EXPECT_EQ(trimmed.end_of(3501), 300);
}

TEST(TermEnds, TheLowestLaterStartCounts) {
  EXPECT_EQ(TermLog({{1000, 100}, {2000, 80}}, {{0, 0}, {2000, 80}}, true).end_of(0), 80);
  EXPECT_EQ(TermLog({{1000, 100}, {2000, 300}}, {{2000, 0}}, false).end_of(1000), 300);
}

TEST(TermEnds, TheLogCorrectsAStartThatIsUnknownLateOrTruncated) {
  EXPECT_EQ(TermLog({{1000, -1}}, {{0, 0}, {1, 10}, {1000, 100}}, true).end_of(0), 100);
  EXPECT_EQ(TermLog({{1000, 100}}, {{0, 0}, {1000, 400}}, false).end_of(0), 400);
  EXPECT_EQ(TermLog({{1000, 100}}, {{0, 0}, {1001, 90}}, true).end_of(0), 90);
  EXPECT_EQ(TermLog({{1000, 100}}, {{1000, 400}}, true).end_of(0), 100);
}

TEST(TermEnds, AMirrorTellsOfItsOwnTruncation) {
  TermLog mirror({}, {{0, 0}, {3, 70}}, false);
  mirror.facts.rewound_epoch = base::LeaderEpoch(2);
  EXPECT_EQ(mirror.end_of(2), TermLog::kByLog);
  EXPECT_EQ(mirror.end_of(3), INT64_MAX);
  TermLog later({{1000, 100}}, {{0, 0}, {1000, 70}}, false);
  later.facts.rewound_epoch = base::LeaderEpoch(2);
  EXPECT_EQ(later.end_of(0), 70);
}

}  // namespace
}  // namespace moldau::links
