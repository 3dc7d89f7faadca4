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
  // One of the same name that is not the one.
  const DeletedTopic another{.id = topic_id(2), .name = TopicName("t")};
  coordinator_->topics_deleted({&another, 1});
  advance(seconds(0));
  EXPECT_EQ(offset("t", "h"), 6);
  const DeletedTopic topic{.id = topic_id(1), .name = TopicName("t")};
  coordinator_->topics_deleted({&another, 1});
  coordinator_->topics_deleted({&topic, 1});
  advance(seconds(0));
  EXPECT_EQ(offset("t"), -1);
  EXPECT_EQ(offset("t", "h"), -1);
  EXPECT_EQ(offset("other", "h"), 7);
  EXPECT_EQ(state(), "Stable");
}

TEST_F(TopicDeletion, AreTriedAgainWhenTheLogRefuses) {
  commit_offset("", -1, 5);
  commits_ = false;
  const DeletedTopic topic{.id = topic_id(1), .name = TopicName("t")};
  coordinator_->topics_deleted({&topic, 1});
  for (int i = 0; i < 3; ++i) {
    advance(seconds(10));
    ASSERT_EQ(waiting_.size(), 1u) << "one at a time";
    refuse(ErrorCode::kNotEnoughReplicas);
    EXPECT_EQ(offset(), 5);
    advance(seconds(9));
    EXPECT_EQ(waiting_.size(), 0u);
  }
  commits_ = true;
  advance(seconds(1));
  EXPECT_EQ(offset(), -1);
}

TEST_F(TopicDeletion, OffsetsWithoutATopicIdGoByTheName) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId("g");
  request.topics.emplace_back().name = TopicName("t");
  request.topics[0].partitions.emplace_back().committed_offset = Offset(3);
  send(request, 9);
  const DeletedTopic topic{.id = topic_id(8), .name = TopicName("t")};
  coordinator_->topics_deleted({&topic, 1});
  advance(seconds(0));
  EXPECT_EQ(offset(), -1);
}

}  // namespace
}  // namespace moldau::coord
