// The operator's model and the judges of claims accept what is right, and name each thing that is
// wrong.
#include "sim/scenario/operator_model.h"

#include <gtest/gtest.h>

#include "sim/scenario/operator_claims.h"

namespace moldau::sim {
namespace {

constexpr LinkRoute kEuIntoUk{.into = 1, .from = 0};
constexpr LinkRoute kUkIntoEu{.into = 0, .from = 1};

// The word before the colon.
std::string rule_of(const std::string& problem) { return problem.substr(0, problem.find(':')); }

// eu has written "a" and "b", and uk mirrors them.
struct OperatorModelTest : ::testing::Test {
  OperatorModelTest() {
    view.topics[eu] = {.id = "first", .logs = {{}}};
    view.topics[uk] = {.id = "second", .writable = false, .logs = {{}}};
    link(kEuIntoUk, "mirroring");
    model.accept(view);
    write(eu, "a");
    write(eu, "b");
    copy(uk, "a");
    copy(uk, "b");
    model.accept(view);
  }

  SeenCopy& link(LinkRoute route, const std::string& state, bool merges = false) {
    view.links[route] = {.merges = merges, .pattern = {"bets"}, .state = "running"};
    model.allowed(route.into, {"bets"});
    return view.links[route].topics["bets"] = {.state = state};
  }
  SeenRecord& copy(const TopicAt& place, const std::string& value) {
    SeenTopic& topic = view.topics[place];
    const std::int64_t offset = topic.logs.at(0).end++;
    topic.logs[0].stable = offset + 1;
    return topic.records.emplace_back(SeenRecord{.offset = offset, .key = "key", .value = value});
  }
  void write(const TopicAt& place, const std::string& value) {
    const SeenRecord record = copy(place, value);
    model.wrote(view, place, {{.record = record, .acknowledged = base::Instant()}});
  }
  void drop_last(const TopicAt& place) {
    view.topics[place].records.pop_back();
    view.topics[place].logs[0].stable = --view.topics[place].logs[0].end;
  }
  void promote_uk() {
    view.topics[uk].writable = true;
    model.promoted(uk, true);
    link(kEuIntoUk, "promoted").problem = "The source takes writes too.";
  }
  void merge() {
    for (const TopicAt& place : {eu, uk}) {
      view.topics[place].writable = view.topics[place].merged = true;
    }
    link(kEuIntoUk, "merging", true);
    link(kUkIntoEu, "merging", true);
  }
  [[nodiscard]] std::string broken() const { return rule_of(model.judge(view)); }

  const TopicAt eu{0, "bets"};
  const TopicAt uk{1, "bets"};
  RegionsView view;
  OperatorModel model;
};

TEST_F(OperatorModelTest, AMirrorMayLackARecordOnlyWhileItSaysSo) {
  EXPECT_EQ(broken(), "");
  write(eu, "c");
  EXPECT_EQ(broken(), "wrong copy");
  link(kEuIntoUk, "mirroring").lag = 1;
  EXPECT_EQ(broken(), "");
  EXPECT_NE(view.unrest(), "");
}

TEST_F(OperatorModelTest, AMirrorHasNothingThatItsSourceHasLost) {
  model.restored(view, 0);
  drop_last(eu);
  EXPECT_EQ(broken(), "wrong copy");
  write(eu, "c");
  EXPECT_EQ(broken(), "wrong copy");
  link(kEuIntoUk, "stopped");
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, RecordsThatWereTrimmedBeforeTheyWereCopiedMustBeReported) {
  write(eu, "c");
  model.trimmed(view, eu, 0, 3);
  view.topics[eu].records.clear();
  view.topics[eu].logs[0].start = view.topics[uk].logs[0].end = 3;
  EXPECT_EQ(broken(), "wrong copy");
  link(kEuIntoUk, "mirroring").skipped = {{.partition = 0, .from = 2, .upto = 3}};
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, OnlyAFormerWriterMayBeginBehindItsSourceWithoutAWord) {
  view.topics[uk] = {.id = "third", .writable = false, .logs = {{2, 2, 2}}};
  model = {};
  model.wrote(view, eu,
              {{.record = view.topics[eu].records[0]}, {.record = view.topics[eu].records[1]}});
  model.accept(view);
  EXPECT_EQ(broken(), "wrong copy");
  model.promoted(uk, true);
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, ATrimOfAMirrorTakesWhatItHadCompactedToo) {
  std::vector<SeenRecord>& records = view.topics[uk].records;
  records.erase(records.begin());
  model.trimmed(view, uk, 0, 2);
  records.clear();
  const SeenTopic& mirror = view.topics[uk];
  EXPECT_NE(model.lack(view.topics[eu], mirror, "bets", {}, false), "");
  model.compacted("bets");
  EXPECT_EQ(model.lack(view.topics[eu], mirror, "bets", {}, false), "");
}

// Seed 30191.
TEST_F(OperatorModelTest, ATrimExcusesAnEarlierAbsenceOnlyAfterCompaction) {
  link(kEuIntoUk, "stopped").problem = "A gap.";
  write(eu, "c");
  write(eu, "d");
  std::vector<SeenRecord>& records = view.topics[eu].records;
  records.erase(records.end() - 2);
  const RegionsView before = view;
  records.clear();
  model.trimmed(before, eu, 0, 4);
  EXPECT_EQ(broken(), "vanished");
  model.compacted("bets");
  model.trimmed(before, eu, 0, 4);
  EXPECT_EQ(broken(), "");
}

// Seed 94615.
TEST_F(OperatorModelTest, OnlyANewMirrorMayFollowATrimJustBeforeItsPromotion) {
  model.trimmed(view, eu, 0, 1);
  view.topics[eu].records.erase(view.topics[eu].records.begin());
  view.topics[eu].logs[0].start = 1;
  model.deleted(view, uk);
  view.topics[uk].id = "third";
  for (const std::string wanted : {"", "vanished"}) {
    model.accept(view);
    RegionsView later = view;
    SeenTopic& promoted = later.topics[uk];
    promoted.records.erase(promoted.records.begin());
    promoted.logs[0].start = 1;
    promoted.writable = true;
    later.links.clear();
    EXPECT_EQ(rule_of(model.judge(later)), wanted);
  }
}

TEST_F(OperatorModelTest, ARecordLeavesATopicOnlyForASideTopic) {
  write(eu, "c");
  drop_last(eu);
  EXPECT_EQ(broken(), "vanished");
  const TopicAt side{0, "bets.diverged-1"};
  view.topics[side] = {.id = "side", .logs = {{}}};
  copy(side, "c");
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, AFormerWriterGivesWayToItsSuccessor) {
  promote_uk();
  EXPECT_EQ(broken(), "");
  link(kUkIntoEu, "refused").problem = "It is no copy.";
  EXPECT_EQ(broken(), "two writers");
  view.topics[eu].writable = false;
  link(kUkIntoEu, "mirroring");
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, ALinkTellsOfASecondWriter) {
  promote_uk();
  link(kEuIntoUk, "promoted");
  EXPECT_EQ(broken(), "two writers");
}

TEST_F(OperatorModelTest, ADeletedTopicStaysAwayUnlessAnotherRegionHasTakenItOver) {
  model.deleted(view, eu);
  view.topics[eu].id = "third";
  view.topics[eu].writable = false;
  link(kUkIntoEu, "mirroring");
  EXPECT_EQ(broken(), "came back");
  promote_uk();
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, ADeletedTopicDoesNotReturnFromItsFormerWriter) {
  promote_uk();
  model.deleted(view, uk);
  view.topics[uk].id = "third";
  view.topics[uk].writable = false;
  link(kEuIntoUk, "mirroring");
  EXPECT_EQ(broken(), "came back");
  model.undeleted(uk);
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, AWriterDoesNotGiveWayToARehearsal) {
  model.rehearsed(uk);
  view.topics[uk].writable = true;
  view.links.clear();
  link(kUkIntoEu, "refused").problem = "It has two writers.";
  EXPECT_EQ(broken(), "");
  view.topics[eu].writable = false;
  EXPECT_EQ(broken(), "gave way");
  model.promoted(uk, true);
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, AMirrorOfAFencedFormerWriterIsNotCurrent) {
  const TopicAt us{2, "bets"};
  view.topics[us] = {.id = "third", .logs = {{}}};
  model.promoted(us, true);
  view.topics[eu].writable = false;
  view.topics[eu].fence = "cluster;third;1";
  EXPECT_EQ(broken(), "wrong copy");
  link(kEuIntoUk, "stopped");
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, MirrorsAreNotEachOthersSource) {
  view.topics[eu].writable = false;
  link(kUkIntoEu, "mirroring");
  EXPECT_EQ(broken(), "circle");
}

TEST_F(OperatorModelTest, OnlyTopicsOfThePatternAreCopied) {
  view.links[kEuIntoUk].pattern = {"odds"};
  model.accept(view);
  write(eu, "c");
  EXPECT_EQ(broken(), "");
  copy(uk, "c");
  EXPECT_EQ(broken(), "unwanted");
}

TEST_F(OperatorModelTest, ARecordStaysInItsRegions) {
  view.topics[eu].residency = "eu,us";
  model.accept(view);
  write(eu, "c");
  copy(uk, "c");
  EXPECT_EQ(broken(), "abroad");
  model.changed_residency("bets");
  EXPECT_EQ(broken(), "");
}

TEST_F(OperatorModelTest, AMergeBringsEachCommittedRecordOnce) {
  merge();
  write(uk, "c");
  EXPECT_EQ(broken(), "wrong copy");
  view.topics[uk].records.back().committed = false;
  EXPECT_EQ(broken(), "");
  copy(eu, "a").imported = true;
  EXPECT_EQ(broken(), "twice");
}

TEST_F(OperatorModelTest, OnlyAnImportThatWasTrimmedBeforeARejoinMayComeTwice) {
  const auto after = [this](const TopicAt& rejoining, const std::string& value) {
    model.rejoined(rejoining);
    copy(uk, value);
    const bool is_twice = broken() == "twice";
    drop_last(uk);
    return is_twice;
  };
  view.topics[eu].records[0].imported = true;
  EXPECT_TRUE(after(eu, "a"));
  model.trimmed(view, eu, 0, 2);
  EXPECT_TRUE(after(uk, "a"));
  EXPECT_TRUE(after(eu, "b"));
  EXPECT_FALSE(after(eu, "a"));
}

TEST_F(OperatorModelTest, MergedTablesAgree) {
  merge();
  model.compacted("bets");
  view.topics[eu].compacted = view.topics[uk].compacted = true;
  write(uk, "c");
  EXPECT_EQ(broken(), "wrong copy");
  view.topics[uk].logs[0].stable = 2;
  EXPECT_EQ(broken(), "") << "an open transaction holds it back";
  view.topics[uk].logs[0].stable = 3;
  copy(eu, "c").imported = true;
  EXPECT_EQ(broken(), "");
}

struct OperatorClaimsTest : OperatorModelTest {
  // From the fixture's view to one in which uk has taken over.
  CommandScene switched() {
    CommandScene scene{.model = &model,
                       .group = &group,
                       .route = kEuIntoUk,
                       .before = view,
                       .after = view,
                       .began = base::Instant() + std::chrono::seconds(10),
                       .settled = true};
    scene.after.topics[eu].writable = false;
    scene.after.topics[eu].fence = "cluster;second;1";
    scene.after.topics[uk].writable = true;
    scene.at_end = scene.after;
    return scene;
  }

  GroupMemory group;
  const client::PromotedTopic bets{.name = base::TopicName("bets"), .ends = {base::Offset(2)}};
  client::SwitchoverClaims done{.outcome = client::PromotionOutcome::kDone,
                                .promoted = {bets},
                                .nothing_lost = true,
                                .offsets_carried = true};
};

TEST_F(OperatorClaimsTest, NothingIsLostOnlyWhenTheMirrorHasAll) {
  EXPECT_EQ(judge_switchover(switched(), done), "");
  write(eu, "c");
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "lost");
  done.nothing_lost = false;
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "lost") << "it exits with 0";
  done.losses = {"It lacks a record."};
  EXPECT_EQ(judge_switchover(switched(), done), "");
}

TEST_F(OperatorClaimsTest, AMirrorThatBeginsBehindItsSourceHasNotAll) {
  model.trimmed(view, uk, 0, 2);
  view.topics[uk].records.clear();
  view.topics[uk].logs[0].start = 2;
  EXPECT_EQ(broken(), "");
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "lost");
  EXPECT_EQ(rule_of(judge_verdict(switched(), "bets", true)), "verify");
  EXPECT_EQ(judge_verdict(switched(), "bets", false), "");
}

TEST_F(OperatorClaimsTest, OldestRecordsThatTheGroupHasPassedNeedNoOptionButAreNotClaimed) {
  model.trimmed(view, uk, 0, 2);
  view.topics[uk].records.clear();
  view.topics[uk].logs[0].start = 2;
  view.offsets[{uk, 0}] = view.offsets[{eu, 0}] = 2;
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "lost");
  done.nothing_lost = false;
  EXPECT_EQ(judge_switchover(switched(), done), "");
  view.offsets[{eu, 0}] = 1;
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "lost");
}

TEST_F(OperatorClaimsTest, APromotionRepeatsNoTrim) {
  model.trimmed(view, eu, 0, 2);
  view.topics[eu].records.clear();
  view.topics[eu].logs[0].start = 2;
  CommandScene scene = switched();
  EXPECT_EQ(judge_kept(scene), "");
  scene.after.topics[uk].records.clear();
  scene.after.topics[uk].logs[0].start = 2;
  EXPECT_EQ(rule_of(judge_kept(scene)), "deleted");
  model.promoted(uk, true);
  EXPECT_EQ(rule_of(model.judge(scene.after)), "vanished");
}

TEST_F(OperatorClaimsTest, AHoldStaysAndALockedMinimumDoesNotChange) {
  view.topics[eu].holds = "case";
  EXPECT_EQ(broken(), "wrong copy");
  SeenTopic& mirror = view.topics[uk];
  mirror.holds = "case";
  mirror.minimum = "5";
  mirror.locked = true;
  model.accept(view);
  EXPECT_EQ(broken(), "");
  CommandScene scene = switched();
  scene.after.topics[uk].holds.clear();
  EXPECT_EQ(rule_of(judge_kept(scene)), "protection");
  mirror.minimum = "50";
  EXPECT_EQ(broken(), "protection");
}

TEST_F(OperatorClaimsTest, NoOffsetLiesBeyondTheEndOfAFailover) {
  view.offsets = {{{uk, 0}, 3}};
  EXPECT_EQ(rule_of(judge_failover(switched(), {.promoted = {{.topic = bets}}})), "ahead");
}

TEST_F(OperatorClaimsTest, ASideTopicCountsOnlyAfterThePromotedTopicHasGivenWay) {
  const SeenRecord moved = view.topics[uk].records.back();
  drop_last(uk);
  CommandScene scene = switched();
  scene.settled = false;
  SeenTopic& side = scene.after.topics[{1, "bets.diverged-1"}];
  side.records = {moved};
  EXPECT_EQ(rule_of(judge_switchover(scene, done)), "lost");
  scene.after.topics[uk].writable = false;
  EXPECT_EQ(judge_switchover(scene, done), "");
  side.records.clear();
  EXPECT_EQ(rule_of(judge_switchover(scene, done)), "lost");
}

TEST_F(OperatorClaimsTest, ATopicThatIsLeftOutIsNamed) {
  view.topics[{0, "odds"}] = {.id = "other", .logs = {{}}};
  view.links[kEuIntoUk].pattern.insert("odds");
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "left out");
}

TEST_F(OperatorClaimsTest, OffsetsAreThoseOfTheSourceUnlessTheGroupHasReadTheMirror) {
  view.offsets = {{{eu, 0}, 1}, {{uk, 0}, 2}};
  EXPECT_EQ(rule_of(judge_switchover(switched(), done)), "offsets");
  group.committed_in_mirror.insert({uk, 0});
  EXPECT_EQ(judge_switchover(switched(), done), "");
}

// Seed 94225.
TEST_F(OperatorClaimsTest, OnlyAnotherLinksStoppedMirrorCanBeLeftOut) {
  link(kEuIntoUk, "stopped").problem = "A gap.";
  const auto judged = [&](const std::string& owner, bool accepts_loss) {
    view.topics[uk].link = owner;
    CommandScene scene = switched();
    scene.accepts_loss = accepts_loss;
    return rule_of(judge_switchover(scene, client::SwitchoverClaims()));
  };
  EXPECT_EQ(judged("eu", true), "blind");
  EXPECT_EQ(judged("us", false), "blind");
  EXPECT_EQ(judged("us", true), "");
}

TEST_F(OperatorClaimsTest, ARefusalFencesNothingAndHasAReason) {
  const client::ClientResult<client::SwitchoverClaims> refused =
      client::fail(wire::ErrorCode::kInvalidRequest, "no");
  CommandScene scene = switched();
  EXPECT_EQ(rule_of(judge_switchover(scene, refused)), "hindered");
  scene.cut_off = true;
  EXPECT_EQ(rule_of(judge_switchover(scene, refused)), "fenced");
  scene.after = view;
  EXPECT_EQ(judge_switchover(scene, refused), "");
}

TEST_F(OperatorClaimsTest, ASourceThatIsFencedDoesNotTakeWritesAgain) {
  CommandScene scene = switched();
  scene.after = view;
  EXPECT_EQ(rule_of(judge_cancel(scene, {.topics = {bets.name}})), "still fenced");
  EXPECT_EQ(judge_cancel(scene, {.topics = {bets.name}, .unconfirmed = {bets.name}}), "");
}

TEST_F(OperatorClaimsTest, AFailoverCountsWhatTheSourceHadWhenItWasHeard) {
  write(eu, "c");
  const auto judged = [&](std::int64_t lost, int seconds_ago) {
    const client::FailedOverTopic told{
        .topic = bets, .lost = {lost}, .source_heard_ago = std::chrono::seconds(seconds_ago)};
    return rule_of(judge_failover(switched(), {.promoted = {told}}));
  };
  EXPECT_EQ(judged(1, 1), "");
  EXPECT_EQ(judged(0, 1), "count");
  EXPECT_EQ(judged(0, 10), "");
  EXPECT_EQ(judged(2, 1), "count");
}

TEST_F(OperatorClaimsTest, VerifyTellsEqualFromDifferent) {
  EXPECT_EQ(judge_verdict(switched(), "bets", true), "");
  EXPECT_EQ(rule_of(judge_verdict(switched(), "bets", false)), "verify");
  drop_last(eu);
  write(eu, "c");
  EXPECT_EQ(rule_of(judge_verdict(switched(), "bets", true)), "verify");
  EXPECT_EQ(judge_verdict(switched(), "bets", false), "");
}

TEST_F(OperatorClaimsTest, EqualTablesDifferOnlyWhenTheSourceHasLostRecords) {
  merge();
  EXPECT_EQ(rule_of(judge_verdict(switched(), "bets", false)), "verify");
  link(kEuIntoUk, "stopped", true).problem = "Partition 0: The source has deleted the records";
  EXPECT_EQ(rule_of(judge_verdict(switched(), "bets", false)), "verify");
  link(kEuIntoUk, "stopped", true).problem = "Partition 0: The source has lost records that were";
  EXPECT_EQ(judge_verdict(switched(), "bets", false), "");
}

}  // namespace
}  // namespace moldau::sim
