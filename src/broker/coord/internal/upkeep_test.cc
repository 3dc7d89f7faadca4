#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

using std::chrono::hours;

class Expiration : public CoordinatorTest {
 protected:
  Expiration() {
    settings_.offsets_retention = hours(24);
    start();
  }
};

TEST_F(Expiration, ASimpleGroupLosesWhatIsOldAndGoesWithTheLast) {
  commit_offset("", -1, 1, "a");
  advance(hours(12));
  commit_offset("", -1, 2, "b");
  advance(hours(12) - milliseconds(1));
  EXPECT_EQ(offset("a"), 1);
  advance(seconds(600));
  EXPECT_EQ(offset("a"), -1);
  EXPECT_EQ(offset("b"), 2);
  EXPECT_EQ(state(), "Empty");
  advance(hours(12));
  EXPECT_EQ(state(), "Dead");
  EXPECT_EQ(coordinator_->metrics().offset_expirations, 2u);
  fail_over();
  EXPECT_EQ(coordinator_->metrics().groups, 0u);
}

TEST_F(Expiration, ATopicLengthensTheRetentionAndNeverShortensIt) {
  base::Milliseconds64 of_last = base::Milliseconds64::max();
  settings_.longer_retention = [&](const metadata::Image&, std::string_view topic) {
    if (topic == "t") return of_last;
    return base::Milliseconds64(topic == "a" ? hours(1) : hours(48));
  };
  fail_over();
  for (const char* topic : {"a", "b", "t"}) commit_offset("", -1, 1, topic);
  advance(hours(23));
  EXPECT_EQ(offset("a"), 1);
  advance(hours(24));
  EXPECT_EQ(offset("a"), -1);
  EXPECT_EQ(offset("b"), 1);
  advance(hours(2));
  EXPECT_EQ(offset("b"), -1);
  EXPECT_EQ(offset("t"), 1);
  of_last = hours(30);  // The node's memory has become short.
  coordinator_->sweep(Sweep::kExpired);
  advance(seconds(0));
  EXPECT_EQ(state(), "Dead");
}

TEST_F(Expiration, AnEmptyGroupKeepsAllFromWhenItBecameSo) {
  const auto ids = stable_group(1, {.session_ms = 1'800'000});
  commit_offset(ids[0], 1, 5);
  for (int i = 0; i < 50; ++i) {
    advance(std::chrono::minutes(29));
    EXPECT_EQ(beat(ids[0], 1), ErrorCode::kNone);
  }
  // A day since the commit; the group has always been there.
  EXPECT_EQ(offset(), 5);
  leave({{ids[0], {}}});
  advance(hours(23));
  EXPECT_EQ(offset(), 5);
  fail_over();
  advance(hours(2));
  EXPECT_EQ(offset(), -1);
  EXPECT_EQ(state(), "Dead");
}

TEST_F(Expiration, AStableConsumerGroupLosesOnlyWhatItIsNotSubscribedTo) {
  JoinOptions options{.protocols = {{"range", std::string(subscription({"t"}).text())}},
                      .session_ms = 1'800'000};
  const auto ids = stable_group(1, options);
  commit_offset(ids[0], 1, 5, "t");
  commit_offset(ids[0], 1, 5, "old");
  for (int i = 0; i < 50; ++i) {
    advance(std::chrono::minutes(29));
    EXPECT_EQ(beat(ids[0], 1), ErrorCode::kNone);
  }
  EXPECT_EQ(offset("t"), 5);
  EXPECT_EQ(offset("old"), -1);
  EXPECT_EQ(state(), "Stable");
}

TEST_F(Expiration, ATimeThatTheClientSetHolds) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId("g");
  request.retention_time_ms = hours(48);
  request.topics.emplace_back().name = TopicName("t");
  request.topics[0].partitions.emplace_back().committed_offset = Offset(3);
  send(request, 2);
  advance(hours(47));
  EXPECT_EQ(offset(), 3);
  advance(hours(2));
  EXPECT_EQ(offset(), -1);
}

TEST_F(Expiration, AnEmptyGroupWithoutOffsetsGoesAtTheNextCheck) {
  const auto ids = stable_group(1);
  leave({{ids[0], {}}});
  EXPECT_EQ(state(), "Empty");
  advance(seconds(600));
  EXPECT_EQ(state(), "Dead");
}

// Guards: wrong-clock
TEST_F(Expiration, TakesWhatIsOldByBothClocks) {
  commit_offset("", -1, 5);
  advance(hours(12));
  doubt_ = hours(2);
  advance(hours(13));
  EXPECT_EQ(offset(), 5);
  advance(hours(2));
  EXPECT_EQ(offset(), -1);
}

TEST_F(Expiration, GoesInSlices) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId("g");
  request.topics.emplace_back().name = TopicName("t");
  for (int i = 0; i < 2'500; ++i) {
    request.topics[0].partitions.emplace_back().partition_index = PartitionIndex(i);
  }
  send(request);
  advance(hours(24) - seconds(1));
  std::vector<std::size_t> batches;
  while (coordinator_->metrics().groups > 0) {
    const std::size_t before = records_;
    now_ = std::max(now_, coordinator_->wake_at());
    take(coordinator_->step(Tick{}, moment()));
    if (records_ > before) batches.push_back(records_ - before);
  }
  EXPECT_EQ(batches, (std::vector<std::size_t>{1'000, 1'000, 501}));
}

using TopicDeletion = Expiration;

TEST_F(TopicDeletion, TakeTheirOffsetsWithThem) {
  const auto ids = stable_group(1);
  commit_offset(ids[0], 1, 5, "t");
  commit_offset("", -1, 6, "t", "h");
  commit_offset("", -1, 7, "other", "h");
  coordinator_->sweep(Sweep::kDeletedTopics);
  advance(seconds(0));
  EXPECT_EQ(coordinator_->offset_count(), 3U);
  remove_topic(1);
  coordinator_->sweep(Sweep::kDeletedTopics);
  advance(seconds(0));
  EXPECT_EQ(coordinator_->offset_count(), 1U);
  EXPECT_EQ(offset("other", "h"), 7);
  EXPECT_EQ(state(), "Stable");
}

TEST_F(TopicDeletion, AreTriedAgainWhenTheLogRefuses) {
  commit_offset("", -1, 5);
  commits_ = false;
  remove_topic(1);
  coordinator_->sweep(Sweep::kDeletedTopics);
  for (int i = 0; i < 3; ++i) {
    advance(seconds(10));
    ASSERT_EQ(waiting_.size(), 1u) << "one at a time";
    refuse(ErrorCode::kNotEnoughReplicas);
    EXPECT_EQ(coordinator_->offset_count(), 1U);
    advance(seconds(9));
    EXPECT_EQ(waiting_.size(), 0u);
  }
  commits_ = true;
  advance(seconds(1));
  EXPECT_EQ(coordinator_->offset_count(), 0U);
  EXPECT_EQ(state(), "Empty") << "a script may delete the group after its topic";
}

// Guards: crash
TEST_F(TopicDeletion, ThatNoCoordinatorSawLeavesNothingToTheNextTopic) {
  commit_offset("", -1, 5);
  commit_offset("", -1, 6, "other");
  remove_topic(1);
  fail_over();
  EXPECT_EQ(offset(), -1);
  add_topic("t", 2, 1);
  fail_over();
  EXPECT_EQ(offset(), -1);
  OffsetFetchRequestGroup all;
  all.group_id = GroupId("g");
  all.topics.reset();
  EXPECT_EQ(coordinator_->committed_offsets(all).topics.size(), 1U);
  EXPECT_EQ(coordinator_->list_offsets(9).size(), 1U);
  std::vector<Offset> visited;
  coordinator_->visit_offsets([&](const VisitedOffset& one) { visited.push_back(one.offset); });
  EXPECT_EQ(visited, std::vector{Offset(6)});
  advance(seconds(600));
  EXPECT_EQ(coordinator_->offset_count(), 1U);
  EXPECT_EQ(offset("other"), 6);
}

// Guards: crash
TEST_F(TopicDeletion, OffsetsWithoutATopicIdBelongToTheTopicThatTheLoadFound) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId("g");
  request.retention_time_ms = hours(1);  // The record of such a commit has no id.
  request.topics.emplace_back().name = TopicName("t");
  request.topics[0].topic_id = topic_id(1);
  request.topics[0].partitions.emplace_back().committed_offset = Offset(3);
  send(request, 4);
  fail_over();
  advance(seconds(600));
  EXPECT_EQ(offset(), 3);
  remove_topic(1);
  add_topic("t", 2, 1);
  EXPECT_EQ(offset(), -1);
  coordinator_->sweep(Sweep::kDeletedTopics);
  advance(seconds(0));
  fail_over();
  EXPECT_EQ(offset(), -1);
}

TEST_F(Expiration, ACommitWithItsOwnTimeCountsForATopicThatIsNewerThanTheLoad) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId("g");
  request.retention_time_ms = hours(1);
  request.topics.emplace_back().name = TopicName("late");
  request.topics[0].topic_id = id_of_topic("late");
  request.topics[0].partitions.emplace_back().committed_offset = Offset(3);
  send(request, 4);
  for (int term = 0; term < 2; ++term) {
    advance(seconds(600));
    EXPECT_EQ(offset("late"), 3) << term;
    fail_over();
  }
  const auto moved = coordinator_->misplaced(base::PartitionIndex(1), 1);
  EXPECT_EQ(moved.at(0).offsets.at(0).second.topic_id, id_of_topic("late"));
}

using MakingWay = Expiration;

TEST_F(MakingWay, TakesOnlyGroupsThatHoldNothing) {
  leave({{stable_group(1)[0], {}}});
  stable_group(1, {.group = "busy"});
  commit_offset("", -1, 5, "t", "resting");
  const std::string id = new_id({.group = "coming"});
  coordinator_->sweep(Sweep::kFinishedGroups);
  advance(seconds(0));
  EXPECT_EQ(state(), "Dead");
  coordinator_->sweep(Sweep::kExpired);
  advance(seconds(0));
  EXPECT_EQ(state("busy"), "Stable");
  EXPECT_EQ(offset("t", "resting"), 5);
  const Token token = join({.group = "coming", .member_id = id});
  advance(seconds(3));
  EXPECT_EQ(joined(token).error_code, ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::coord
