// Notes and checkpoints of a topic "bets" with two partitions, and the commands that end its stops.
#include "links/stops.h"

#include <gtest/gtest.h>

#include "links/checkpoints.h"
#include "links/description.h"
#include "links/plan.h"
#include "links/producer_view.h"
#include "links/state_test.h"
#include "links/succession.h"
#include "metadata/delta.h"

namespace moldau::links {
namespace {

using base::Offset;
using config::LinkState;

Stop stop_between(StopKind kind, std::int64_t from, std::int64_t to) {
  return {.kind = kind, .from = {.end = Offset(from)}, .to = {.end = Offset(to)}};
}

class LinkStops : public testing::Test {
 protected:
  LinkStops() {
    add(wire::TopicRecord{.name = base::TopicName("bets"), .topic_id = id_});
    for (const int index : {0, 1}) {
      wire::PartitionRecord partition;
      partition.topic_id = id_;
      partition.partition_id = base::PartitionIndex(index);
      partition.leader = base::BrokerId(1);
      partition.replicas = partition.isr = {partition.leader};
      partition.leader_epoch = base::LeaderEpoch(0);
      add(partition);
    }
  }

  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void put(std::string_view key, std::optional<std::string> value) {
    wire::ConfigRecord record;
    record.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
    record.resource_name = "bets";
    record.name = key;
    record.value = std::move(value);
    add(record);
  }
  void store(const Change& change) {
    for (const auto& setting : change.settings) put(setting.name, setting.value);
  }
  LocalTopic local() const { return {delta_.image(), *delta_.image().topic(id_)}; }
  CopyNote note(std::size_t partition) const { return note_of(local(), source_, partition).note; }
  void keep(std::size_t partition, const CopyNote& next) {
    Change change;
    note_of(local(), source_, partition).replace(change, next);
    store(change);
  }
  void make_mirror() {
    store(forced_step(local(), LinkState::kMirror));
    put(config::kLinkNameKey, "eu");
    put(config::kLinkSourceKey, source_.to_string());
  }
  void make_merged() { put(key_of_peer(peer_), texts::print(peer_)); }
  // Yields the refusal.
  std::string command(bool rejoins) {
    const auto changes = plan_end_of_stops(delta_.image(), "eu", {}, rejoins);
    if (changes) store(changes->at(0));
    return changes ? "" : changes.error();
  }
  // The next change of a topic in transition whose partitions both end there.
  Change transition(std::int64_t end, bool compacted) const {
    wire::ReportLinksResponse response;
    for (const int index : {0, 1}) {
      response.partitions.push_back({.topic_id = id_,
                                     .partition = base::PartitionIndex(index),
                                     .leader_epoch = base::LeaderEpoch(0),
                                     .step = local().step(),
                                     .end = Offset(end),
                                     .high_watermark = Offset(end)});
    }
    Reports reports;
    reports.add(std::move(response));
    return plan_transition({.image = &delta_.image(), .reports = &reports}, local(), compacted)
        .at(0);
  }
  // Whether partition 0's report has changed a setting.
  bool hears(const Checkpoint& told, base::Timestamp now = base::Timestamp(0)) {
    wire::ReportLinksResponse response;
    response.partitions.push_back({.topic_id = id_,
                                   .partition = base::PartitionIndex(0),
                                   .leader_epoch = base::LeaderEpoch(0)});
    response.partitions.back().pulls.push_back(
        {.link = "eu", .position = told.last.end, .source_id = source_, .checkpoint = told.text()});
    Reports reports;
    reports.add(std::move(response));
    Change change;
    peer_.checkpoint = advance_checkpoints(change, reports, local(), peer_, now);
    store(change);
    return !change.settings.empty();
  }

  metadata::Delta delta_{metadata::Image()};
  base::TopicId id_{base::Uuid{.msb = 8, .lsb = 1}};
  base::TopicId source_{base::Uuid{.msb = 8, .lsb = 2}};
  Peer peer_{.link = "eu", .cluster_id = "c", .topic_id = source_};
};

// Guards: link-source
TEST_F(LinkStops, ANoteHasItsFrozenText) {
  const std::string text =
      "o5:2 e3:5 e4:40 s2:99:70:10:3:5:8:77:1000:60:4:10:9:-1:-1 r1:30:7:-1:0:0:-1:-1 k0:1:5:98 "
      "f2:9";
  const CopyNote read = CopyNote::from(text + " z1:2");
  EXPECT_EQ(read.text(), text);
  EXPECT_EQ(read.epoch_at(Offset(39)), base::LeaderEpoch(3));
  EXPECT_EQ(read.stop.value_or(Stop()).from.checksum, 77);
  EXPECT_EQ(CopyNote::from("s9:0:0:1").stop.value_or(Stop()).kind, StopKind::kLost);
}

TEST_F(LinkStops, ARangeThatTheLinkPassesByItselfIsListedOnce) {
  make_mirror();
  CopyNote next;
  next.pass(stop_between(StopKind::kGap, 3, 5));
  next.pass(stop_between(StopKind::kGap, 3, 8));
  keep(0, next);
  EXPECT_EQ(note(0), next);
  EXPECT_EQ(note(0).owed_from, Offset(8));
  wire::DescribeLinksResponse::Topic told;
  describe_stops(told, local(), "eu");
  ASSERT_EQ(told.skipped.size(), 1U);
  EXPECT_TRUE(told.skipped[0].passed);
  EXPECT_EQ(told.skipped[0].end_offset - told.skipped[0].from_offset, 5);
}

TEST_F(LinkStops, ASkipEndsOnlyAGapAndOldRangesAreCounted) {
  make_mirror();
  keep(1, {.stop = stop_between(StopKind::kLost, 1, 2)});
  EXPECT_TRUE(command(false).contains("has not stopped any topic at a gap"));
  for (std::int64_t i = 0; std::cmp_less(i, kSkipsKeptMax + 2); ++i) {
    CopyNote next = note(0);
    next.stop = stop_between(StopKind::kGap, i * 10, (i * 10) + 4);
    keep(0, next);
    EXPECT_EQ(command(false), "");
    EXPECT_EQ(note(0).owed_from, Offset((i * 10) + 4));
  }
  wire::DescribeLinksResponse::Topic told;
  describe_stops(told, local(), "eu");
  EXPECT_EQ(told.skipped.size(), kSkipsKeptMax);
  EXPECT_EQ(told.earlier_skips, 2);
  EXPECT_EQ(told.earlier_skipped_offsets, 8);
  ASSERT_EQ(told.stops.size(), 1U);
  EXPECT_TRUE(told.problem.starts_with("Partition 1: The source has lost"));
}

TEST_F(LinkStops, AFormerWriterSavesAllThatItTookSinceItLostRecords) {
  make_mirror();
  put(config::kLinkTermKey, source_.to_string());
  keep(0, {.stop = stop_between(StopKind::kLost, 10, 60)});
  keep(1, {.stop = stop_between(StopKind::kGap, 4, 9)});
  store(forced_step(local(), LinkState::kClosing));
  put(config::kLinkEndsKey, "60,4");
  const Situation situation{.image = &delta_.image()};
  TopicState next = local().next_step(Open{});
  note_new_term(next, situation, local());
  store(local().change_to(next));
  const Verdict verdict = verdict_on(PromotionHistory::of(source_, {}, ""),
                                     PromotionHistory::of(id_, local().stored(), ""));
  EXPECT_EQ(verdict.boundary, (Offsets{Offset(10), Offset(4)}));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "60,4");
}

TEST_F(LinkStops, ARestoredMirrorDoesNotRepeatTheIdOfItsEarlierTerm) {
  make_mirror();
  store(forced_step(local(), LinkState::kClosing));
  put(config::kLinkEndsKey, "60,4");
  const PromotionHistory former =
      PromotionHistory(Term{.id = source_.to_string()})
          .followed_by({.id = id_.to_string() + "/" + std::to_string(local().step())})
          .followed_by({.id = source_.to_string() + "/7"});
  TopicState next = local().stored();
  former.store(next);
  store(local().change_to(next));
  next = local().next_step(Open{});
  note_new_term(next, {.image = &delta_.image()}, local());
  EXPECT_FALSE(former.place_of(next.history.term).has_value());
  // A source that revokes a switchover derives that id from the attempt.
  const std::int64_t attempt = local().step() - kStepsOfSwitchover;
  EXPECT_EQ(unused_attempt(local(), attempt), attempt + 1);
  EXPECT_EQ(unused_attempt(local(), attempt + 1), attempt + 1);
}

TEST_F(LinkStops, ProducersAreJudgedByTheOwnClockIfTheFormerWritersIsAhead) {
  using base::Timestamp;
  make_mirror();
  TopicState next = local().stored();
  PromotionHistory(Term{.id = id_.to_string()})
      .followed_by({.id = source_.to_string() + "/1", .began = Timestamp(900)})
      .store(next);
  next.history.promotion = {.term = next.history.term};
  store(local().change_to(next));
  store(forced_step(local(), LinkState::kClosing));
  put(config::kLinkEndsKey, "60,4");
  next = local().next_step(Open{});
  note_new_term(next, {.image = &delta_.image(), .now = Timestamp(100)}, local());
  store(local().change_to(next));
  EXPECT_EQ(past_in(delta_.image(), Reports())->promoted, Timestamp(100));
  EXPECT_TRUE(WriterState(local()).has_overtaken(Timestamp(99), Timestamp(200)));
  EXPECT_FALSE(WriterState(local()).has_overtaken(Timestamp(101), Timestamp(1'000)));
}

TEST_F(LinkStops, AMirrorThatRejoinsDoesNotFenceItsSource) {
  make_mirror();
  TopicState next = local().stored();
  PromotionHistory(Term{.id = source_.to_string()})
      .followed_by({.id = id_.to_string() + "/1"})
      .store(next);
  store(local().change_to(next));
  const auto told = [&](LinkState state) {
    store(forced_step(local(), state));
    return visit_for(delta_.image(), {.name = "eu"},
                     {.name = base::TopicName("bets"), .id = source_})
        .lineage;
  };
  EXPECT_EQ(told(LinkState::kSaving), "");
  EXPECT_NE(told(LinkState::kOpen), "");
}

TEST_F(LinkStops, ATailAvoidsTheSideTopicOfADeletedNamesake) {
  store(forced_step(local(), LinkState::kSaving));
  put(config::kLinkEndsKey, "0,0");
  const std::string taken = side_topic_name(local());
  add(wire::TopicRecord{.name = base::TopicName(taken), .topic_id = source_});
  add(wire::ConfigRecord{.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
                         .resource_name = taken,
                         .name = std::string(config::kLinkTailOfKey),
                         .value = "bets;" + source_.to_string()});
  store(transition(5, false));
  EXPECT_EQ(local().state(), LinkState::kSaving);
  EXPECT_EQ(transition(5, false).name, "bets.diverged-2");
}

TEST_F(LinkStops, ALinkDoesNotClaimToCopyWhatItsNamesakeOfTheOtherModeHasLeft) {
  make_mirror();
  const auto told = [&](const std::string& mode) {
    const EndsByTopic ends = {{base::TopicName("bets"), {Offset(7), Offset(7)}}};
    return describe_link(delta_.image(), {.name = "eu", .settings = {{"mode", mode}}}, {}, ends)
        .topics.at(0);
  };
  EXPECT_EQ(told("mirror").state, "mirroring");
  EXPECT_EQ(told("mirror").partitions.at(0).source_end, Offset(7));
  // Regression: a failover counted its loss up to there (seed 65754 of `operator`).
  EXPECT_EQ(told("merge").partitions.at(0).source_end, base::kNoOffset);
  EXPECT_EQ(told("merge").state, "refused");
  EXPECT_TRUE(told("merge").problem.ends_with("moldau link failover eu --topic bets"));
  store(forced_step(local(), LinkState::kOpen));
  make_merged();
  EXPECT_EQ(told("merge").state, "merging");
  put(config::kLinkNameKey, std::nullopt);
  EXPECT_EQ(told("mirror").state, "refused");
}

TEST_F(LinkStops, AMirrorThatRejoinsKeepsItsLineageAndItsOtherNotes) {
  make_mirror();
  put(config::kLinkEndsKey, "3,4");
  keep(0, {.owed_from = Offset(20), .stop = stop_between(StopKind::kLost, 10, 60)});
  keep(1, {.owed_from = Offset(0), .stop = stop_between(StopKind::kGap, 0, 5)});
  EXPECT_EQ(command(true), "");
  EXPECT_EQ(local().state(), LinkState::kSaving);
  EXPECT_TRUE(local().get(config::kLinkEndsKey).starts_with("10,9999"));
  store(transition(10, false));
  store(local().step_to(Mirror{}));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "3,4");
  EXPECT_EQ(note(0), CopyNote{.owed_from = Offset(10)});
  EXPECT_TRUE(note(1).stop.has_value());
}

TEST_F(LinkStops, ATableSavesAllThatItsSourceHasNotShown) {
  store(forced_step(local(), LinkState::kSaving));
  put(config::kLinkEndsKey, "7,9");
  EXPECT_EQ(transition(9, false).name, "bets.diverged-1") << "a log keeps what lies below";
  put(texts::kShownKey, "4,0");
  store(transition(9, true));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "4,9") << "partition 1 is not cut";
  EXPECT_EQ(transition(9, true).name, "bets.diverged-1");
  put(texts::kShownKey, std::nullopt);
  store(transition(9, true));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "0,9");
}

TEST_F(LinkStops, ATopicThatWasComparedAsATableFailsBackAsOne) {
  store(forced_step(local(), LinkState::kSaving));
  put(config::kLinkEndsKey, "7,9");
  put(texts::kShownKey, "4,0");
  put(texts::kEndsBeforeKey, "=");
  EXPECT_EQ(transition(9, false).name, "bets.diverged-1") << "a log that rejoins stays a log";
  put(texts::kEndsBeforeKey, std::nullopt);
  store(transition(9, false));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "4,9");
}

TEST_F(LinkStops, ATableThatRejoinsWithoutACommonBatchSavesAll) {
  make_mirror();
  Stop stop = stop_between(StopKind::kLost, 10, 60);
  keep(0, {.stop = stop});
  stop.from.span = 1;
  keep(1, {.stop = stop});
  EXPECT_EQ(command(true), "");
  store(transition(60, true));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "0,10");
}

// Regression: the followers never reached their leader's end (seed 61610 of `operator`).
TEST_F(LinkStops, ARejoinEndsNoLogInASkippedGap) {
  make_mirror();
  keep(0, {.skips = {{.from = Offset(9), .to = Offset(12)}}});
  store(forced_step(local(), LinkState::kSaving));
  put(config::kLinkEndsKey, "12,12");
  store(transition(14, false));
  EXPECT_EQ(local().get(config::kLinkEndsKey), "9,12");
}

TEST_F(LinkStops, OnlySkipsOutliveFailingBack) {
  make_mirror();
  const std::vector<Skip> skips = {{.from = Offset(1), .to = Offset(5)}};
  keep(0, {.owed_from = Offset(5),
           .epochs = {{base::LeaderEpoch(1), Offset(5)}},
           .stop = stop_between(StopKind::kLost, 10, 60),
           .skips = skips});
  EXPECT_EQ(note_of(local(), id_, 0).note, (CopyNote{.owed_from = Offset(5), .skips = skips}))
      << "another source has epochs of its own";
  store(forced_step(local(), LinkState::kOpen));
  SourceTopic source{.name = base::TopicName("bets"), .id = source_};
  PromotionHistory(Term{.id = id_.to_string()})
      .followed_by({.id = "next", .starts = {Offset(9)}})
      .store(source.state);
  store(plan_mirror({.image = &delta_.image()}, {.name = "eu"}, source).changes.at(0));
  store(forced_step(local(), LinkState::kMirror));
  EXPECT_EQ(note(0), CopyNote{.skips = skips});
}

TEST_F(LinkStops, APartitionThatIsAddedLaterOwesAllItsRecords) {
  make_mirror();
  keep(0, {.owed_from = Offset(7), .partitions = 2});
  EXPECT_EQ(note(1).owed_from, base::kNoOffset);
  keep(0, {.owed_from = Offset(7), .partitions = 1});
  EXPECT_EQ(note(1).owed_from, Offset(0));
}

TEST_F(LinkStops, AMirrorTellsWhereItBeganAndNotWhatItSkipped) {
  make_mirror();
  keep(1, {.owed_from = Offset(9), .skips = {{.from = Offset(0), .to = Offset(9)}}});
  EXPECT_EQ(beginnings_of(local()), Offsets());
  keep(0, {.owed_from = Offset(7)});
  EXPECT_EQ(beginnings_of(local()), (Offsets{Offset(7), Offset(0)}));
}

TEST_F(LinkStops, ALossEndsByItselfOnlyWithTheVeryBatch) {
  EXPECT_TRUE(ends_by_itself({.kind = StopKind::kLost}, Continuity::kSameBatch));
  EXPECT_FALSE(ends_by_itself({.kind = StopKind::kLost}, Continuity::kSameEpoch));
  EXPECT_TRUE(ends_by_itself({.kind = StopKind::kLostByOldLeader}, Continuity::kSameEpoch));
  EXPECT_FALSE(ends_by_itself({.kind = StopKind::kLostByOldLeader}, Continuity::kUntested));
  EXPECT_FALSE(ends_by_itself({.kind = StopKind::kCompacted}, Continuity::kSameBatch));
}

TEST_F(LinkStops, ACheckpointGoesBackOnlyForALoss) {
  make_merged();
  const Checkpoint before{.last = {.end = Offset(60), .span = 3}, .own_end = Offset(80)};
  EXPECT_TRUE(hears(before));
  EXPECT_FALSE(hears(before)) << "an idle link writes nothing";
  EXPECT_FALSE(hears({.last = {.end = Offset(50)}}));
  EXPECT_EQ(resume_from(checkpoints_of(local(), peer_).at(0), note(0), Offset(80)), before);
  EXPECT_EQ(resume_from(before, note(0), Offset(79)).last.end, Offset(0));

  keep(0, {.stop = stop_between(StopKind::kLost, 10, 60)});
  EXPECT_TRUE(hears(before));
  EXPECT_EQ(peer_.checkpoint.at(0), Offset(10)) << "the peer has to keep its new tombstones";
  EXPECT_EQ(command(true), "");
  EXPECT_TRUE(hears(before));
  EXPECT_EQ(peer_.checkpoint.at(0), Offset(10)) << "its leader has not heard of the rejoin";
  const Checkpoint after = resume_from(before, note(0), Offset(80));
  EXPECT_EQ(after, (Checkpoint{.rejoins = 1, .last = {.end = Offset(10)}}));
  EXPECT_FALSE(hears(after));
  EXPECT_TRUE(hears({.rejoins = 1, .last = {.end = Offset(20)}}));
}

TEST_F(LinkStops, ACheckpointKnowsWhenItsLinkWasComplete) {
  using base::Timestamp;
  make_merged();
  const auto stored = [&] { return checkpoints_of(local(), peer_).at(0).complete_at; };
  EXPECT_TRUE(hears({}, Timestamp(100)));
  EXPECT_FALSE(hears({}, Timestamp(200))) << "a new leader has not been complete yet";
  EXPECT_TRUE(hears({.last = {.end = Offset(5)}}, Timestamp(300)));
  EXPECT_EQ(stored(), Timestamp(100));
  EXPECT_TRUE(hears({.last = {.end = Offset(5)}, .complete_at = Timestamp(350)}, Timestamp(400)));
  EXPECT_EQ(stored(), Timestamp(350));
  EXPECT_EQ(coarse_time(Timestamp(1'299), 1'600), Timestamp(1'200));
  EXPECT_EQ(coarse_time(Timestamp(7'199'999), -1), Timestamp(3'600'000));
}

TEST_F(LinkStops, ACheckpointOfAnOlderLeaderLosesTheMarkOfAllOrigins) {
  make_merged();
  const auto is_marked = [&] { return checkpoints_of(local(), peer_).at(0).has_all_origins; };
  EXPECT_TRUE(hears({.last = {.end = Offset(5)}, .has_all_origins = true}));
  EXPECT_TRUE(is_marked());
  EXPECT_TRUE(hears({.last = {.end = Offset(9)}}));
  EXPECT_FALSE(hears({.last = {.end = Offset(7)}, .has_all_origins = true})) << "it reads again";
  EXPECT_FALSE(is_marked());
}

TEST(LinkSettlement, APeerTakesBackWhatItHadRead) {
  Settlement settlement;
  settlement.hear({Offset(60)}, {Offset(20)});
  settlement.have_read({Offset(20)});
  EXPECT_EQ(settlement.settled(0, Offset(0)), Offset(60));
  settlement.hear({Offset(10)}, {Offset(20)});
  EXPECT_EQ(settlement.settled(0, Offset(60)), Offset(10));
  EXPECT_EQ(Settlement().settled(0, Offset(60)), Offset(60)) << "a new manager has heard nothing";
}

}  // namespace
}  // namespace moldau::links
