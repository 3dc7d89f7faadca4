// Which cut a link stores, for whom it counts, and what a failover finds beyond it.
#include <gtest/gtest.h>

#include "links/cut_plan.h"
#include "links/trim_plan.h"
#include "links/unreadable.h"
#include "metadata/delta.h"
#include "record/control.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

class StoredCuts : public testing::Test {
 protected:
  StoredCuts() {
    for (const std::string name : {"a", "b"}) {
      add(wire::TopicRecord{.name = base::TopicName(name), .topic_id = id(1, name)});
      wire::PartitionRecord partition;
      partition.topic_id = id(1, name);
      partition.partition_id = base::PartitionIndex(0);
      partition.leader = base::BrokerId(1);
      partition.replicas = partition.isr = {partition.leader};
      add(partition);
      Change change{.name = name};
      write_first_state(change, {.phase = Mirror{}, .link = "eu", .source = id(2, name)});
      store(change);
      scope_.wanted[id(2, name)] = name;
      cuts_[name].id = id(2, name);
    }
  }

  static base::TopicId id(std::uint64_t cluster, const std::string& name) {
    return base::TopicId(base::Uuid{.msb = cluster, .lsb = static_cast<std::uint64_t>(name[0])});
  }
  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void store(const Change& change) {
    const auto of_topic = std::to_underlying(metadata::ResourceType::kTopic);
    for (const auto& setting : change.settings) {
      add(wire::ConfigRecord{.resource_type = change.of_link ? config::kLinkResourceType : of_topic,
                             .resource_name = change.name,
                             .name = setting.name,
                             .value = setting.value});
    }
  }
  void store_all() { store(store_cuts(delta_.image(), link_, cuts_, {}).value_or(Change())); }
  LocalTopic local(std::string_view name) const {
    return {delta_.image(), *delta_.image().topic(name)};
  }
  // Yields its part of "b", which has no commits.
  TopicCut& source_cuts_at(std::int64_t end) {
    SourceCut cut{.time = base::Timestamp(end)};
    const PartitionCut at{base::Offset(end), base::Offset(end)};
    cut.topics[id(2, "a")] = {.has_commits = true, .partitions = {at}};
    cut.topics[id(2, "b")] = {.partitions = {at}};
    add_pending(pending_, std::move(cut));
    return pending_.back().topics[id(2, "b")];
  }
  // A partition at -1 has no leader.
  Reports reports_at(std::int64_t a, std::int64_t b) const {
    wire::ReportLinksResponse response;
    for (const auto& [name, end] : {std::pair("a", a), std::pair("b", b)}) {
      if (end < 0) continue;
      response.partitions.push_back({.topic_id = id(1, name),
                                     .high_watermark = base::Offset(end),
                                     .pulls = {{.link = "eu",
                                                .source_end = base::Offset(7),
                                                .compacted_upto = compacted_upto_}},
                                     .commits_end = base::Offset(name[0] == 'a' ? end : 0)});
      response.partitions.back().pulls.front().stopped = pulls_stopped_;
    }
    Reports reports;
    reports.add(response);
    return reports;
  }
  void source_lacks_leader_of_b() {
    pending_.back().topics[id(2, "b")].partitions.clear();
    pending_.back().staying = {id(2, "b")};
    pending_.back().leaderless[id(2, "b")] = {base::kNoOffset};
  }
  bool offsets_wait(AwaitedEnds ends, std::int64_t a, std::int64_t b) {
    const Reports reports = reports_at(a, b);
    return !ends.advance({.image = &delta_.image(), .reports = &reports}, link_, scope_, reached_)
                .empty();
  }
  // Yields the stored end of "a".
  std::int64_t reach(std::int64_t a, std::int64_t b) {
    const Reports reports = reports_at(a, b);
    const CutProgress progress = advance_cuts(
        cuts_, {.image = &delta_.image(), .reports = &reports}, link_, scope_, pending_);
    pending_.erase(pending_.begin(), pending_.begin() + static_cast<int>(progress.reached));
    return cuts_["a"].at(0).end.value();
  }

  metadata::Delta delta_{metadata::Image()};
  LinkSpec link_{.name = "eu"};
  base::Offset compacted_upto_{0};
  bool pulls_stopped_ = false;
  CutScope scope_;
  TopicCuts cuts_;
  AwaitedEnds::Ends reached_;
  std::vector<SourceCut> pending_;
};

TEST_F(StoredCuts, AMirrorThatAlwaysLagsCompletesCuts) {
  for (std::int64_t end = 1; end < 2000; ++end) {
    source_cuts_at(end);
    ASSERT_LE(pending_.size(), kPendingCutsMax);
    ASSERT_GE(reach(end - 300, 0), end - 360);
  }
}

TEST_F(StoredCuts, ReadersGetBackTheTimeForWhichACutHasHiddenRecords) {
  const auto at = [](std::int64_t seconds) { return base::Timestamp(seconds * 1000); };
  const auto held = [&](std::int64_t since, std::int64_t now) {
    const base::Milliseconds64 retention(100'000);
    store(make_up_for_hold(local("a"), retention, at(since), at(now)).value_or(Change()));
    return retention_pause_of(delta_.image(), local("a"));
  };
  EXPECT_EQ(held(1, 9).first, base::Timestamp(INT64_MAX));
  EXPECT_EQ(held(10, 500), std::pair(at(10), at(500)));
  EXPECT_EQ(held(200, 505), std::pair(at(10), at(500)));
  EXPECT_EQ(held(400, 520), std::pair(at(30), at(520)));
  EXPECT_EQ(held(700, 750), std::pair(at(700), at(750)));
  cuts_["a"].is_input = true;
  for (const auto& [time, from] : {std::pair(760, 710), std::pair(860, 860)}) {
    store(store_cuts(delta_.image(), link_, cuts_, at(time)).value_or(Change()));
    EXPECT_EQ(retention_pause_of(delta_.image(), local("a")).first, at(from));
  }
}

TEST_F(StoredCuts, ADamagedPauseStopsTheTopicAndKeepsItsRecords) {
  const base::Timestamp never(INT64_MAX);
  const base::Timestamp now(500'000);
  for (const std::string_view text : {"10", "x,20", "10,2o", "10,20,x"}) {
    Change damage = local("a").change();
    set(damage, "moldau.link.retention.pause", text);
    store(damage);
    EXPECT_TRUE(unreadable_problem(local("a")).contains("moldau.link.retention.pause")) << text;
    EXPECT_EQ(retention_pause_of(delta_.image(), local("a")), std::pair(base::Timestamp(0), never));
    EXPECT_FALSE(make_up_for_hold(local("a"), base::Milliseconds64(1), base::Timestamp(1), now));
    for (const Change& change : plan_forgetting_unreadable(delta_.image(), local("a"))) {
      store(change);
    }
    EXPECT_EQ(retention_pause_of(delta_.image(), local("a")), std::pair(never, never));
  }
}

TEST_F(StoredCuts, APlainTopicCountsAsFarAsTransactionsHaveReadIt) {
  source_cuts_at(10).offsets[{base::GroupId("job"), base::PartitionIndex(0)}] = {
      .offset = base::Offset(4), .transactional = true};
  EXPECT_EQ(reach(10, 3), 0);
  EXPECT_EQ(reach(10, 4), 10);
}

TEST_F(StoredCuts, ACutThatTheSourcesCompactionHasPassedIsNotStored) {
  compacted_upto_ = base::Offset(15);
  source_cuts_at(10);
  EXPECT_EQ(reach(20, 20), 0);
  source_cuts_at(15);
  EXPECT_EQ(reach(20, 20), 15);
}

TEST_F(StoredCuts, ANewTopicWithCommitsIsAwaited) {
  source_cuts_at(10);
  pending_.back().topics[id(2, "c")].has_commits = true;
  EXPECT_EQ(reach(10, 10), 0);
  scope_.skipped = {id(2, "c")};
  EXPECT_EQ(reach(10, 10), 10);
}

TEST_F(StoredCuts, AFirstCopyHoldsBackOnlyTheMirrorsThatAreTiedToIt) {
  cuts_["a"].kind = CutKind::kComplete;
  TopicCut& newcomer = source_cuts_at(10);
  newcomer.has_commits = true;
  EXPECT_EQ(reach(10, 1), 0);
  scope_.listed = scope_.listed + std::chrono::minutes(1);
  newcomer.tie = pending_.back().topics[id(2, "a")].tie = "0";
  EXPECT_EQ(reach(10, 1), 0);
  newcomer.tie = "1";
  EXPECT_EQ(reach(10, 1), 10);
  EXPECT_FALSE(cuts_.contains("b"));
  source_cuts_at(20).has_commits = true;
  EXPECT_EQ(reach(20, 20), 20);
  EXPECT_EQ(cuts_["b"].kind, CutKind::kProvisional);
}

TEST_F(StoredCuts, AStoppedMirrorStaysAtItsCutUntilItsStopEnds) {
  source_cuts_at(10).has_commits = true;
  EXPECT_EQ(reach(10, 10), 10);
  source_cuts_at(20);
  EXPECT_EQ(reach(20, 15), 10);
  scope_.halted = {id(2, "b")};
  EXPECT_EQ(reach(20, 15), 20);
  EXPECT_EQ(cuts_["b"].at(0).end, base::Offset(10));
  EXPECT_FALSE(cuts_["b"].is_whole());
  store_all();
  EXPECT_EQ(cuts_in_ledger(delta_.image(), "eu"), cuts_);
  TopicCut& stopped = source_cuts_at(30);
  stopped.tie = pending_.back().topics[id(2, "a")].tie = "0";
  EXPECT_EQ(reach(30, 15), 20);
  scope_.halted.clear();
  source_cuts_at(40);
  EXPECT_EQ(reach(40, 40), 40);
  EXPECT_TRUE(cuts_["a"].is_whole() && cuts_["b"].is_whole());
}

TEST_F(StoredCuts, APartitionWithoutALeaderHoldsBackOnlyTheTopicsThatAreTiedToIt) {
  source_cuts_at(10);
  EXPECT_EQ(reach(10, 10), 10);
  source_cuts_at(20);
  source_lacks_leader_of_b();
  EXPECT_EQ(reach(20, 10), 20);
  EXPECT_FALSE(cuts_["b"].is_whole());
  TopicCut& returned = source_cuts_at(30);
  returned.tie = pending_.back().topics[id(2, "a")].tie = "0";
  EXPECT_EQ(reach(30, 30), 30);
  source_cuts_at(40);
  source_lacks_leader_of_b();
  EXPECT_EQ(reach(40, 30), 30);
  EXPECT_TRUE(cuts_["a"].is_whole() && cuts_["b"].is_whole());
}

TEST_F(StoredCuts, OffsetsWaitForEachMirrorThatCanLackTheirOutput) {
  source_cuts_at(10);
  AwaitedEnds ends = AwaitedEnds::of(pending_.back());
  EXPECT_TRUE(offsets_wait(ends, 10, 9));
  EXPECT_TRUE(offsets_wait(ends, 10, -1));
  EXPECT_FALSE(offsets_wait(ends, 10, 10));
  EXPECT_FALSE(offsets_wait(ends, 10, -1));
  source_lacks_leader_of_b();
  const AwaitedEnds last_told = AwaitedEnds::of(pending_.back());
  EXPECT_TRUE(offsets_wait(last_told, 10, 6));
  EXPECT_FALSE(offsets_wait(last_told, 10, 7));
  ends.lower_to(last_told);
  EXPECT_TRUE(offsets_wait(ends, 10, 9));
  source_cuts_at(5);
  ends.lower_to(AwaitedEnds::of(pending_.back()));
  EXPECT_FALSE(offsets_wait(ends, 5, 5));
  scope_.halted = {id(2, "b")};
  EXPECT_TRUE(offsets_wait(ends, 5, 0));
  EXPECT_FALSE(offsets_wait(ends, 5, 5));
  pulls_stopped_ = true;
  EXPECT_TRUE(offsets_wait(ends, 5, 5)) << "the source may have other records at those offsets";
  pulls_stopped_ = false;
  ends.ends[id(2, "c")] = {base::Offset(1)};
  EXPECT_TRUE(offsets_wait(ends, 5, 5));
}

TEST_F(StoredCuts, OffsetsWaitForAStoppedMirrorUnlessItsSourceIsDeleted) {
  source_cuts_at(10);
  pending_.back().topics.erase(id(2, "b"));
  const AwaitedEnds ends = AwaitedEnds::of(pending_.back());
  const auto wait_beside = [&](Plan of_b) {
    const std::vector<SourceTopic> topics{{.name = base::TopicName("a"), .id = id(2, "a")}};
    scope_ = CutScope::of(delta_.image(), link_, topics, {{base::TopicName("b"), std::move(of_b)}});
    return offsets_wait(ends, 10, 10);
  };
  EXPECT_TRUE(wait_beside({.state = wire::link_word::kStopped}));
  EXPECT_FALSE(wait_beside({.state = wire::link_word::kStopped, .source_deleted = true}));
  EXPECT_FALSE(wait_beside({.state = wire::link_word::kRefused})) << "it has left the pattern";
}

TEST_F(StoredCuts, AMirrorThatTheSourceLeavesOutKeepsItsCutOnlyInAFailover) {
  for (const std::int64_t end : {10, 30}) {
    source_cuts_at(end);
    reach(end, end);
    const bool fails_over = end == 30;
    if (fails_over) store(local("b").step_to(Sealing{}));
    source_cuts_at(end + 1);
    pending_.back().topics.erase(id(2, "b"));
    EXPECT_EQ(reach(end + 1, end), end + 1);
    EXPECT_EQ(cuts_.contains("b"), fails_over);
  }
}

TEST_F(StoredCuts, ASourceThatGoesBackLowersNothingAndVoidsItsPendingCuts) {
  source_cuts_at(10);
  source_cuts_at(20);
  EXPECT_EQ(reach(10, 10), 10);
  source_cuts_at(5);
  EXPECT_EQ(reach(20, 20), 10);
}

TEST_F(StoredCuts, AMirrorFromBeforeCutsFailsOverOnlyAtItsSecond) {
  cuts_.clear();
  for (const Trim::Stage stage : {Trim::Stage::kNone, Trim::Stage::kFinding}) {
    source_cuts_at(10);
    reach(10, 10);
    store_all();
    EXPECT_EQ(first_trim(delta_.image(), local("a")).stage, stage);
  }
}

TEST_F(StoredCuts, ACutIsReadAsItWasStoredUntilItsTopicFailsBack) {
  TopicCut& cut = cuts_["a"] = {.kind = CutKind::kComplete, .id = id(1, "a"), .tie = "t"};
  for (int i = 0; i < 200; ++i) {
    cut.partitions.push_back({base::Offset(i + 7), base::Offset(i)});
    cut.offsets[{base::GroupId(i % 2 == 0 ? "x;," : "y"), base::PartitionIndex(i)}] = {
        base::Offset(i), std::string(static_cast<std::size_t>(i), ';'), true};
  }
  store_all();
  EXPECT_EQ(cuts_in_ledger(delta_.image(), "eu"), cuts_);
  EXPECT_EQ(cut_of(delta_.image(), local("a"), 130), cut.at(130));
  TopicState next = local("a").stored();
  next.mirror.since = base::Timestamp(5);
  store(local("a").change_to(next));
  EXPECT_EQ(cut_of(delta_.image(), local("a")), std::nullopt);
}

TEST_F(StoredCuts, TheInputOfAJobDoesNotAgeFromItsCutToItsFailover) {
  const base::Timestamp never(INT64_MAX);
  const base::Timestamp cut(10);
  source_cuts_at(10);
  reach(10, 10);
  source_cuts_at(20).offsets[{base::GroupId("new"), base::PartitionIndex(0)}] = {
      .offset = base::Offset(15), .transactional = true};
  EXPECT_EQ(reach(10, 20), 10);
  store(store_cuts(delta_.image(), link_, cuts_, cut).value_or(Change()));
  EXPECT_EQ(retention_pause_of(delta_.image(), local("a")), std::pair(never, never));
  EXPECT_EQ(retention_pause_of(delta_.image(), local("b")), std::pair(cut, never));
  Change change = local("b").change();
  end_retention_pause(change, delta_.image(), local("b"), cut + 5);
  store(change);
  cuts_.clear();
  store_all();
  EXPECT_EQ(retention_pause_of(delta_.image(), local("b")), std::pair(cut, cut + 5));
}

TEST(Tails, BeginAtTheFirstCommitOfRecordsBeyondTheCut) {
  // A producer's record, commit or abort. The second commit of producer 2 is a repeated marker.
  const std::vector<std::pair<int, char>> log = {{2, 'r'}, {1, 'r'}, {2, 'c'}, {2, 'c'},
                                                 {2, 'r'}, {2, 'a'}, {2, 'r'}, {2, 'c'}};
  TailSearch search(base::Offset(3));
  std::vector<record::StoredBatch> batches;
  Tail tail;
  for (const auto& [producer, what] : log) {
    record::StoredBatch batch = record::end_txn_batch({.committed = what == 'c',
                                                       .producer_id = base::ProducerId(producer),
                                                       .producer_epoch = base::ProducerEpoch(0)});
    batch.header.base_offset = base::Offset(std::ssize(batches));
    if (what == 'r') batch.header.attributes.bits = record::BatchAttributes::kTransactionalBit;
    ASSERT_EQ(tail, Tail());
    tail = search.take(batches.emplace_back(batch)).value_or(Tail());
  }
  EXPECT_EQ(tail.text(), "1,7,1,1,2,6");
  EXPECT_EQ(tail.for_side_topic(batches[1]).header.record_count, 1);
  EXPECT_EQ(tail.for_side_topic(batches[4]).header.record_count, 0);
  EXPECT_EQ(tail.for_side_topic(batches[6]).header.record_count, 1);
}

}  // namespace
}  // namespace moldau::links
