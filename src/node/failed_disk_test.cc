// A node with two data directories of which one fails: what is in the other is served on, and
// everybody who asks hears which one it is. Without its metadata log a node ends.
#include "node/api_tests/node_test.h"
#include "node/node_admin.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using testing::TestNode;
using wire::ErrorCode;

constexpr std::int32_t kSpreadPartitions = 4;

// The metadata log is in /first; partitions of "t" are in both.
struct TwoDiskNode {
  explicit TwoDiskNode(std::uint64_t seed)
      : node(seed, {{"log.dirs", "/first,/second"}, {"metadata.log.dir", "/first"}}) {
    node.create("t", kSpreadPartitions);
    for (std::int32_t i = 0; i < kSpreadPartitions; ++i) {
      EXPECT_EQ(node.produce("t", i, testing::batch_of({})).error_code, ErrorCode::kNone);
      (is_in(i, "/second/") ? second : first).push_back(i);
    }
    EXPECT_EQ(first.size(), second.size());
  }

  [[nodiscard]] bool is_in(std::int32_t partition, std::string_view directory) const {
    return node.partition("t", partition)->log()->path().starts_with(directory);
  }
  void fail(std::string path) {
    sim::DiskFaults& faults = node.node->disk_faults();
    faults.error_path = std::move(path);
    faults.read_errors = faults.write_errors = faults.sync_errors = 1'000'000;
  }
  ErrorCode fetch(std::int32_t partition) {
    const auto fetched = node.fetch(TestNode::fetch_request("t", {{partition, 0}}));
    return testing::part_of(fetched, partition).error_code;
  }
  void expect_all_served() {
    for (std::int32_t i = 0; i < kSpreadPartitions; ++i) {
      const auto fetched = node.fetch(TestNode::fetch_request("t", {{i, 0}}));
      EXPECT_EQ(testing::part_of(fetched, i).error_code, ErrorCode::kNone);
      EXPECT_GT(testing::bytes_of(fetched, i), 0U);
    }
  }
  // Another process on the same disks, which are well again if nothing else is said.
  void restart(const sim::DiskFaults& faults = {}) {
    const config::BrokerConfig config = node.broker->config();
    node.run(node.broker->stop());
    node.broker.reset();
    node.node->disk_faults() = faults;
    node.broker = std::make_unique<Broker>(node.node->loops(), config);
    const auto started = node.run(node.broker->start());
    ASSERT_TRUE(started.has_value()) << started.error();
    node.world.run_for(1s);  // Leaders are elected once it is let in.
  }

  TestNode node;
  std::vector<std::int32_t> first;
  std::vector<std::int32_t> second;
};

TEST(FailedDisk, LosesItsOwnPartitionsOnly) {
  TwoDiskNode two(1);
  TestNode& node = two.node;
  two.fail("/second");
  EXPECT_EQ(node.produce("t", two.second[0], testing::batch_of({})).error_code,
            ErrorCode::kKafkaStorageError);
  node.world.run_for(5s);
  for (const std::int32_t partition : two.second) {
    EXPECT_EQ(node.produce("t", partition, testing::batch_of({})).error_code,
              ErrorCode::kKafkaStorageError);
    EXPECT_EQ(two.fetch(partition), ErrorCode::kKafkaStorageError);
  }
  for (const std::int32_t partition : two.first) {
    EXPECT_EQ(node.produce("t", partition, testing::batch_of({})).error_code, ErrorCode::kNone);
    EXPECT_EQ(two.fetch(partition), ErrorCode::kNone);
  }
  node.create("new", kSpreadPartitions);
  for (std::int32_t i = 0; i < kSpreadPartitions; ++i) {
    EXPECT_EQ(node.produce("new", i, testing::batch_of({})).error_code, ErrorCode::kNone);
  }

  two.restart();
  two.expect_all_served();
}

TEST(FailedDisk, EndsTheLeadershipOfItsOwnPartitions) {
  TwoDiskNode two(4);
  TestNode& node = two.node;
  const auto registration = [&](std::int32_t partition) {
    return *node.broker->image()->topic("t")->partitions.find(base::PartitionIndex(partition));
  };
  node.world.run_for(1s);
  for (std::int32_t i = 0; i < kSpreadPartitions; ++i) {
    EXPECT_EQ(registration(i).directory_of(node.broker->node_id()),
              node.partition("t", i)->log()->directory_id());
  }
  two.fail("/second");
  EXPECT_EQ(node.produce("t", two.second[0], testing::batch_of({})).error_code,
            ErrorCode::kKafkaStorageError);
  node.world.run_for(5s);
  for (const std::int32_t i : two.second) EXPECT_FALSE(registration(i).has_leader());
  for (const std::int32_t i : two.first) EXPECT_TRUE(registration(i).has_leader());
  two.restart();
  for (const std::int32_t i : two.second) EXPECT_TRUE(registration(i).has_leader());
}

TEST(FailedDisk, MayBeAwayAtAStart) {
  TwoDiskNode two(5);
  TestNode& node = two.node;
  two.restart({.read_errors = 1'000'000, .error_path = "/second"});
  EXPECT_NE(node.log.find("data directory /second is offline: cannot read /second/"),
            std::string::npos)
      << node.log;
  for (const std::int32_t partition : two.second) {
    EXPECT_EQ(two.fetch(partition), ErrorCode::kKafkaStorageError);
  }
  for (const std::int32_t partition : two.first) {
    EXPECT_EQ(node.produce("t", partition, testing::batch_of({})).error_code, ErrorCode::kNone);
  }
  node.create("new", kSpreadPartitions);
  EXPECT_EQ(node.produce("new", 0, testing::batch_of({})).error_code, ErrorCode::kNone);

  two.restart();
  two.expect_all_served();
}

TEST(FailedDisk, IsNamedOnce) {
  TwoDiskNode two(2);
  TestNode& node = two.node;
  two.fail("/second");
  EXPECT_EQ(node.produce("t", two.second[0], testing::batch_of({})).error_code,
            ErrorCode::kKafkaStorageError);
  node.world.run_for(2min);
  constexpr std::string_view kLine = "data directory /second is offline: cannot ";
  const std::size_t at = node.log.find(kLine);
  ASSERT_NE(at, std::string::npos) << node.log;
  EXPECT_EQ(node.log.find("/second"), at + kLine.find("/second")) << node.log;
  EXPECT_EQ(node.log.find("/second", node.log.find('\n', at)), std::string::npos) << node.log;

  NodeAdmin admin(*node.broker);
  const NodeSnapshot snapshot = node.run(admin.snapshot());
  ASSERT_EQ(snapshot.directories.size(), 2U);
  EXPECT_EQ(snapshot.directories[0].offline, "");
  EXPECT_TRUE(snapshot.directories[1].offline.starts_with(kLine));

  wire::DescribeLogDirsRequest all;
  all.topics.reset();
  const auto described = node.run(handle_describe_log_dirs(
      node.broker->shard(0), node.context(wire::ApiKey::kDescribeLogDirs, 4), std::move(all)));
  ASSERT_EQ(described.results.size(), 2U);
  EXPECT_EQ(described.results[0].error_code, ErrorCode::kNone);
  EXPECT_EQ(described.results[0].topics.at(0).partitions.size(), two.first.size());
  EXPECT_EQ(described.results[1].log_dir, "/second");
  EXPECT_EQ(described.results[1].error_code, ErrorCode::kKafkaStorageError);
  EXPECT_TRUE(described.results[1].topics.empty());
}

TEST(FailedDisk, WithTheMetadataLogEndsTheNode) {
  TwoDiskNode two(3);
  two.fail("/first");
  EXPECT_NE(two.node.produce("t", two.first[0], testing::batch_of({})).error_code,
            ErrorCode::kNone);
  const base::Instant before = two.node.world.now();
  const std::string why = two.node.run(two.node.broker->failure({}));
  EXPECT_TRUE(why.starts_with("data directory /first is offline: cannot ")) << why;
  EXPECT_LT(two.node.world.now() - before, 1s);
  two.restart();
  EXPECT_LT(two.node.world.now() - before, 10s) << "it has nothing to hand over";
  EXPECT_EQ(two.fetch(two.first[0]), ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::broker
