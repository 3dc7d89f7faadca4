// AlterReplicaLogDirs and DescribeLogDirs on a node with two data directories.
#include "node/api_tests/node_test.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using testing::TestNode;
using wire::ErrorCode;

class LogDirsTest : public ::testing::Test {
 protected:
  LogDirsTest() : node_(60, {{"log.dirs", "/first,/second"}, {"metadata.log.dir", "/first"}}) {
    node_.create("t", 1);
    produce();
    from_ = directory();
    to_ = from_ == "/first" ? "/second" : "/first";
  }

  void produce() {
    EXPECT_EQ(node_.produce("t", 0, testing::batch_of({.records = 10})).error_code,
              ErrorCode::kNone);
  }
  [[nodiscard]] std::string directory(const std::string& topic = "t") const {
    const std::string& path = node_.partition(topic, 0)->log()->path();
    return path.substr(0, path.rfind('/'));
  }
  ErrorCode move(const std::string& path, const std::string& topic = "t") {
    wire::AlterReplicaLogDirsRequest request;
    auto& directory = request.dirs.emplace_back();
    directory.path = path;
    auto& named = directory.topics.emplace_back();
    named.name = base::TopicName(topic);
    named.partitions.emplace_back(0);
    const auto answer = node_.run(handle_alter_replica_log_dirs(
        node_.broker->shard(0), node_.context(wire::ApiKey::kAlterReplicaLogDirs, 2),
        std::move(request)));
    return answer.results.at(0).partitions.at(0).error_code;
  }
  void set_rate(const std::string& bytes_per_second) {
    node_.alter(4, "", "replica.alter.log.dirs.io.max.bytes.per.second", bytes_per_second);
  }
  // As a client does, by way of this broker; returns when the controller knows.
  void cordon(const std::string& directories) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = "1";
    auto& config = resource.configs.emplace_back();
    config.name = "cordoned.log.dirs";
    config.value = directories;
    EXPECT_EQ(node_.ask(request, 1).responses.at(0).error_code, ErrorCode::kNone);
    node_.world.run_for(100ms);
  }
  ErrorCode create(const std::string& name) {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    return node_.ask(request, 7).topics.at(0).error_code;
  }
  wire::DescribeLogDirsResponse describe() {
    wire::DescribeLogDirsRequest all;
    all.topics.reset();
    return node_.run(handle_describe_log_dirs(
        node_.broker->shard(0), node_.context(wire::ApiKey::kDescribeLogDirs, 5), std::move(all)));
  }
  std::vector<std::string> cordoned() {
    std::vector<std::string> paths;
    for (const auto& result : describe().results) {
      if (result.is_cordoned) paths.push_back(result.log_dir);
    }
    return paths;
  }
  // The directories that say that they have the partition.
  std::vector<std::string> described() {
    std::vector<std::string> paths;
    for (const auto& result : describe().results) {
      EXPECT_GT(result.total_bytes, 0);
      EXPECT_GT(result.usable_bytes, 0);
      for (const auto& topic : result.topics) {
        const bool is_future = topic.partitions.at(0).is_future_key;
        paths.push_back(result.log_dir + (is_future ? " soon" : ""));
      }
    }
    return paths;
  }

  TestNode node_;
  std::string from_;
  std::string to_;
};

TEST_F(LogDirsTest, AReplicaMovesWhileItIsUsed) {
  EXPECT_EQ(described(), std::vector{from_});
  EXPECT_EQ(move(to_), ErrorCode::kNone);
  EXPECT_EQ(described().size(), 2U);
  produce();
  ASSERT_TRUE(node_.world.run_until([&] { return directory() == to_; }, 1min));
  produce();
  EXPECT_EQ(described(), std::vector{to_});
  const auto fetched = node_.fetch(TestNode::fetch_request("t", {{0, 0}}));
  EXPECT_EQ(testing::part_of(fetched, 0).high_watermark, base::Offset(30));
  EXPECT_GT(testing::bytes_of(fetched, 0), 0U);

  node_.world.run_for(1s);
  const ImagePtr image = node_.broker->image();
  const auto* registered = image->topic("t")->partitions.find(base::PartitionIndex(0));
  EXPECT_EQ(registered->directory_of(node_.broker->node_id()),
            node_.partition("t", 0)->log()->directory_id());
}

TEST_F(LogDirsTest, TheRateOfMovesChangesAtOnce) {
  node_.create("large", 1, {{"segment.bytes", "1048576"}});
  for (int i = 0; i < 12; ++i) {
    const auto batch = testing::batch_of({.records = 1, .value_bytes = 900'000});
    ASSERT_EQ(node_.produce("large", 0, batch).error_code, ErrorCode::kNone);
  }
  const std::string from = directory("large");
  const auto moved = [&] { return directory("large") != from; };
  set_rate("10000");
  EXPECT_EQ(move(from == "/first" ? "/second" : "/first", "large"), ErrorCode::kNone);
  EXPECT_FALSE(node_.world.run_until(moved, 1min));
  set_rate("100000000");
  EXPECT_TRUE(node_.world.run_until(moved, 10s));
}

TEST_F(LogDirsTest, ACordonedDirectoryGetsNothingNew) {
  cordon(to_);
  EXPECT_EQ(cordoned(), std::vector{to_});
  EXPECT_EQ(move(to_), ErrorCode::kInvalidReplicaAssignment);
  for (const char* name : {"a", "b", "c"}) {
    node_.create(name, 1);
    EXPECT_EQ(directory(name), from_);
  }
  cordon("");
  EXPECT_TRUE(cordoned().empty());
  EXPECT_EQ(move(to_), ErrorCode::kNone);
}

TEST_F(LogDirsTest, ABrokerIsCordonedWithAllItsDirectories) {
  cordon("*");
  EXPECT_EQ(cordoned().size(), 2U);
  EXPECT_EQ(create("u"), ErrorCode::kInvalidReplicationFactor);
  produce();
  cordon("/second");
  EXPECT_EQ(create("u"), ErrorCode::kNone);
}

TEST(CordonedLogDirs, OfTheFileCountFromTheStart) {
  TestNode node(61, {{"cordoned.log.dirs", "*"}});
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("t");
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  EXPECT_EQ(node.ask(request, 7).topics.at(0).error_code, ErrorCode::kInvalidReplicationFactor);
}

TEST_F(LogDirsTest, WhatCannotMoveIsRefused) {
  EXPECT_EQ(move("/elsewhere"), ErrorCode::kLogDirNotFound);
  EXPECT_EQ(move(to_, "unknown"), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(move(to_, std::string(220, 'x')), ErrorCode::kInvalidTopicException);
  EXPECT_EQ(move(from_), ErrorCode::kNone);
  EXPECT_EQ(described(), std::vector{from_});
}

}  // namespace
}  // namespace moldau::broker
