// Partitions that nobody has written to: what they are until somebody asks for them, and after.
#include "replication/partition_host.h"

#include <gtest/gtest.h>

#include "node/api_tests/node_test.h"
#include "node/read_topics.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using testing::batch_of;
using testing::TestNode;
using wire::ErrorCode;

constexpr std::int32_t kRestingPartitions = 6;

std::size_t partitions_awake(const TestNode& node) {
  std::size_t count = 0;
  for (std::int32_t i = 0; i < kRestingPartitions; ++i) {
    count += node.partition("t", i) != nullptr ? 1 : 0;
  }
  return count;
}

std::size_t logs_held(const TestNode& node) {
  return node.broker->shard(0).log_store().stats().logs +
         node.broker->shard(1).log_store().stats().logs;
}

TEST(RestingPartition, HasNoLogUntilSomebodyAsksForIt) {
  TestNode node;
  const std::size_t before = logs_held(node);
  node.declare("t", kRestingPartitions);
  EXPECT_EQ(partitions_awake(node), 0U);
  EXPECT_EQ(logs_held(node), before);
  EXPECT_EQ(node.produce("t", 3, batch_of({})).error_code, ErrorCode::kNone);
  const auto empty = node.fetch(TestNode::fetch_request("t", {{4, 0}}));
  EXPECT_EQ(testing::part_of(empty, 4).error_code, ErrorCode::kNone);
  EXPECT_EQ(testing::part_of(empty, 4).high_watermark, base::Offset(0));
  EXPECT_EQ(partitions_awake(node), 2U);
  EXPECT_EQ(logs_held(node), before + 2);
  const auto written = node.fetch(TestNode::fetch_request("t", {{3, 0}}));
  EXPECT_EQ(testing::part_of(written, 3).high_watermark, base::Offset(1));
}

TEST(TopicTraffic, ForgetsOnlyTheTopicsThatAreGone) {
  TestNode node;
  node.declare("t", 1);
  const ImagePtr image = node.broker->image();
  const base::TopicId kept = image->topic("t")->id;
  TopicTraffic traffic;
  traffic.of(kept, *image)->count_append(7, 1);
  for (std::uint64_t i = 0; i < 100; ++i) {
    static_cast<void>(traffic.of(base::TopicId(base::Uuid{.msb = 9, .lsb = i}), *image));
  }
  EXPECT_LE(traffic.all().size(), 2U);
  EXPECT_EQ(traffic.of(kept, *image)->appended_bytes, 7U);
}

// Metrics and DescribeLogDirs tell of them without waking them.
TEST(RestingPartition, IsToldOfLikeOthers) {
  TestNode node;
  node.declare("t", kRestingPartitions, {{"min.insync.replicas", "1"}});
  EXPECT_EQ(node.produce("t", 0, batch_of({})).error_code, ErrorCode::kNone);
  node.world.run_for(1s);
  const TopicsSnapshot seen = node.run(read_topics(*node.broker));
  ASSERT_EQ(seen.topics.size(), 1U);
  ASSERT_EQ(seen.topics[0].partitions.size(), static_cast<std::size_t>(kRestingPartitions));
  for (const PartitionSnapshot& partition : seen.topics[0].partitions) {
    EXPECT_TRUE(partition.leads);
    EXPECT_EQ(partition.in_sync, 1U);
    EXPECT_TRUE(partition.at_min_isr);
    EXPECT_EQ(partition.log_end.value(), partition.partition.value() == 0 ? 1 : 0);
  }
  wire::DescribeLogDirsRequest all;
  all.topics.reset();
  const auto described = node.run(handle_describe_log_dirs(
      node.broker->shard(0), node.context(wire::ApiKey::kDescribeLogDirs, 4), std::move(all)));
  ASSERT_EQ(described.results.size(), 1U);
  ASSERT_EQ(described.results[0].topics.size(), 1U);
  EXPECT_EQ(described.results[0].topics[0].partitions.size(),
            static_cast<std::size_t>(kRestingPartitions));
  EXPECT_EQ(partitions_awake(node), 1U);
}

TEST(RestingPartition, OnlyWhatWasWrittenToIsOpenedByARestart) {
  TestNode node;
  node.declare("t", kRestingPartitions);
  EXPECT_EQ(node.produce("t", 2, batch_of({})).error_code, ErrorCode::kNone);
  const config::BrokerConfig config = node.broker->config();
  node.run(node.broker->stop());
  node.broker.reset();
  node.broker = std::make_unique<Broker>(node.node->loops(), config);
  const auto started = node.run(node.broker->start());
  ASSERT_TRUE(started.has_value()) << started.error();
  node.world.run_for(1s);
  EXPECT_NE(node.partition("t", 2), nullptr);
  EXPECT_EQ(partitions_awake(node), 1U);
  EXPECT_EQ(node.produce("t", 5, batch_of({})).error_code, ErrorCode::kNone);
  EXPECT_EQ(partitions_awake(node), 2U);
}

// With several directories the controller has to hear where it lies.
TEST(RestingPartition, IsNoneWhereItsDirectoryIsToBeChosen) {
  TestNode node(1, {{"log.dirs", "/first,/second"}, {"metadata.log.dir", "/first"}});
  node.declare("t", kRestingPartitions);
  node.world.run_for(1s);
  EXPECT_EQ(partitions_awake(node), static_cast<std::size_t>(kRestingPartitions));
}

}  // namespace
}  // namespace moldau::broker
