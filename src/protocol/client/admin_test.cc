#include "client/admin.h"

#include <gtest/gtest.h>

#include "client/testing/client_world.h"

namespace moldau::client {
namespace {

// Regression: one partition without a leader hid the offsets of the whole topic.
TEST(Admin, TellsTheOffsetsOfPartitionsBesideOneThatIsAway) {
  testing::ClientWorld world(60);
  world.broker.add_topic("t", 3);
  const auto run = [](testing::ClientWorld& w) -> rt::Task<std::vector<ClientResult<OffsetRange>>> {
    Cluster cluster(w.loop, w.options());
    auto topic = co_await cluster.topic(base::TopicName("t"));
    EXPECT_TRUE(topic);
    topic->partitions[0].leader = base::kNoBroker;
    auto ranges = co_await Admin(cluster).offsets(*topic);
    co_await cluster.close();
    co_return ranges;
  };
  const auto ranges = world.run(run(world));
  ASSERT_EQ(ranges.size(), 3U);
  ASSERT_FALSE(ranges[0]);
  EXPECT_EQ(ranges[0].error().message, "t-0 has no leader");
  ASSERT_TRUE(ranges[1]);
  EXPECT_EQ(ranges[1]->latest, base::Offset(0));
  EXPECT_TRUE(ranges[2]);
}

TEST(Admin, LooksForALeaderThatHasMoved) {
  testing::ClientWorld world(60);
  world.broker.add_topic("t", 1).partitions[0].end = base::Offset(7);
  const auto run = [](testing::ClientWorld& w) -> rt::Task<std::vector<ClientResult<OffsetRange>>> {
    Cluster cluster(w.loop, w.options());
    auto topic = co_await cluster.topic(base::TopicName("t"));
    EXPECT_TRUE(topic);
    topic->partitions[0].leader = base::BrokerId(99);
    auto ranges = co_await Admin(cluster).offsets(*topic);
    co_await cluster.close();
    co_return ranges;
  };
  const auto ranges = world.run(run(world));
  ASSERT_TRUE(ranges.at(0));
  EXPECT_EQ(ranges[0]->latest, base::Offset(7));
}

TEST(Admin, DeletesRecordsWhereALeaderTakesItAndSaysWhyNotElsewhere) {
  testing::ClientWorld world(61);
  for (auto& partition : world.broker.add_topic("t", 4).partitions) {
    partition.end = base::Offset(10);
  }
  world.broker.topic("t").partitions[2].refuses = true;
  const auto run = [](testing::ClientWorld& w) -> rt::Task<Admin::LogStarts> {
    Cluster cluster(w.loop, w.options());
    auto topic = co_await cluster.topic(base::TopicName("t"));
    EXPECT_TRUE(topic);
    topic->partitions[0].leader = base::kNoBroker;
    std::map<base::PartitionIndex, base::Offset> before;
    for (const int partition : {0, 1, 2}) {
      before[base::PartitionIndex(partition)] = base::Offset(7);
    }
    auto starts = co_await Admin(cluster).delete_records(*topic, std::move(before));
    co_await cluster.close();
    co_return starts;
  };
  const auto starts = world.run(run(world));
  ASSERT_EQ(starts.size(), 3U) << "partition 3 was not asked for";
  const auto& away = starts.at(base::PartitionIndex(0));
  const auto& done = starts.at(base::PartitionIndex(1));
  const auto& moved = starts.at(base::PartitionIndex(2));
  ASSERT_TRUE(!away && done && !moved);
  EXPECT_EQ(away.error().message, "t-0 has no leader");
  EXPECT_EQ(*done, base::Offset(7));
  EXPECT_EQ(moved.error().code, wire::ErrorCode::kNotLeaderOrFollower);
  const auto& partitions = world.broker.topic("t").partitions;
  EXPECT_EQ(partitions[1].start, base::Offset(7));
  EXPECT_EQ(partitions[3].start, base::Offset(0));
}

}  // namespace
}  // namespace moldau::client
