// A node whose disk is full up to the reserve: it refuses records, and everything by which one gets
// out of that goes on. And partitions whose log finds no space: what they have is served.
#include "apis/coordinator_topic.h"
#include "node/api_tests/node_test.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using testing::TestNode;
using wire::ErrorCode;

ErrorCode commit(TestNode& node, std::int64_t offset) {
  wire::OffsetCommitRequest request;
  request.group_id = base::GroupId("g");
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("t");
  topic.partitions.emplace_back().committed_offset = base::Offset(offset);
  const auto response = node.run(handle_offset_commit(
      node.broker->shard(0), node.context(wire::ApiKey::kOffsetCommit, 9), std::move(request)));
  return response.topics.at(0).partitions.at(0).error_code;
}

ErrorCode remove(TestNode& node, const std::string& topic) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = 10s;
  request.topics.emplace_back().name = base::TopicName(topic);
  const auto removed =
      node.run(node.broker->controller_channel().call<wire::DeleteTopicsResponse>(request));
  return removed ? removed->responses.at(0).error_code : ErrorCode::kUnknownServerError;
}

// Regression: the metadata log was refused as well, and the node ended for it.
// Guards: full-disk
TEST(FullDisk, RefusesRecordsAndNothingElse) {
  TestNode node(1, {{"moldau.disk.reserve.bytes", "4194304"}});
  node.create("t", 1);
  node.create("big", 1);
  node.run(node.broker->offsets_topic().create());
  // The coordinator may still be loading.
  for (int i = 0; i < 100 && commit(node, 0) != ErrorCode::kNone; ++i) node.world.run_for(10ms);
  ASSERT_EQ(node.produce("t", 0, testing::batch_of({})).error_code, ErrorCode::kNone);
  node.world.run_for(1s);

  const auto space = node.run(node.node->disk().space("/data")).value();
  node.node->disk_options().capacity_bytes =
      space.total_bytes - space.free_bytes + (std::uint64_t{12} << 20);
  node.world.run_for(6s);  // It has seen that.
  const base::SharedBytes batch = testing::batch_of({.value_bytes = 100'000});
  ErrorCode refused = ErrorCode::kNone;
  for (int i = 0; i < 200 && refused == ErrorCode::kNone; ++i) {
    refused = node.produce("big", 0, batch).error_code;
  }
  EXPECT_EQ(refused, ErrorCode::kKafkaStorageError) << "which clients repeat";

  node.world.run_for(30s);
  EXPECT_EQ(node.produce("t", 0, testing::batch_of({})).error_code, ErrorCode::kKafkaStorageError);
  EXPECT_EQ(commit(node, 1), ErrorCode::kNone);
  EXPECT_GT(testing::bytes_of(node.fetch(TestNode::fetch_request("t", {{0, 0}})), 0), 0U);
  node.create("more", 1);
  EXPECT_EQ(remove(node, "big"), ErrorCode::kNone);
  node.world.run_for(5s);
  EXPECT_EQ(node.produce("t", 0, testing::batch_of({})).error_code, ErrorCode::kNone);
}

// Regression: a log that could write no more did not serve reads either, and never again.
TEST(FullDisk, AWriteWithoutSpaceStopsRecordsForAWhileAndReadsNever) {
  TestNode node(2);
  node.create("t", 1);
  ASSERT_EQ(node.produce("t", 0, testing::batch_of({})).error_code, ErrorCode::kNone);
  node.world.run_for(2s);
  // Faster than the node looks at the disk; enough for the metadata log.
  const auto space = node.run(node.node->disk().space("/data")).value();
  node.node->disk_options().capacity_bytes = space.total_bytes - space.free_bytes + 100'000;
  const base::SharedBytes large = testing::batch_of({.value_bytes = 300'000});
  EXPECT_EQ(node.produce("t", 0, large).error_code, ErrorCode::kKafkaStorageError);
  EXPECT_EQ(node.world.marks().count("log without space"), 1U);
  EXPECT_EQ(node.produce("t", 0, testing::batch_of({})).error_code, ErrorCode::kKafkaStorageError);
  EXPECT_GT(testing::bytes_of(node.fetch(TestNode::fetch_request("t", {{0, 0}})), 0), 0U);
  node.node->disk_options().capacity_bytes.reset();
  node.world.run_for(6s);
  const auto produced = node.produce("t", 0, large);
  EXPECT_EQ(produced.error_code, ErrorCode::kNone);
  EXPECT_EQ(produced.base_offset, base::Offset(1));
}

// The coordinator had the offsets in memory already.
TEST(FullDisk, CommittedOffsetsThatFoundNoSpaceAreNotServed) {
  constexpr std::int32_t kPartitions = 40;  // With their metadata too much for the journal.
  TestNode node(4);
  node.create("t", kPartitions);
  node.run(node.broker->offsets_topic().create());
  for (int i = 0; i < 100 && commit(node, 1) != ErrorCode::kNone; ++i) node.world.run_for(10ms);
  node.world.run_for(2s);
  // Enough for the metadata log.
  const auto space = node.run(node.node->disk().space("/data")).value();
  node.node->disk_options().capacity_bytes = space.total_bytes - space.free_bytes + 100'000;
  wire::OffsetCommitRequest large;
  large.group_id = base::GroupId("g");
  auto& topic = large.topics.emplace_back();
  topic.name = base::TopicName("t");
  for (std::int32_t i = 0; i < kPartitions; ++i) {
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = base::PartitionIndex(i);
    partition.committed_offset = base::Offset(2);
    partition.committed_metadata = std::string(4'000, 'm');
  }
  const auto refused = node.run(handle_offset_commit(
      node.broker->shard(0), node.context(wire::ApiKey::kOffsetCommit, 9), std::move(large)));
  EXPECT_NE(refused.topics.at(0).partitions.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(node.world.marks().count("log without space"), 1U);
  node.node->disk_options().capacity_bytes.reset();
  node.world.run_for(6s);

  wire::OffsetFetchRequest request;
  request.group_id = base::GroupId("g");
  auto& wanted = request.topics->emplace_back();
  wanted.name = base::TopicName("t");
  wanted.partition_indexes.emplace_back(0);
  const auto fetched = node.run(handle_offset_fetch(
      node.broker->shard(0), node.context(wire::ApiKey::kOffsetFetch, 7), std::move(request)));
  EXPECT_EQ(fetched.error_code, ErrorCode::kNone);
  EXPECT_EQ(fetched.topics.at(0).partitions.at(0).committed_offset, base::Offset(1));
  EXPECT_EQ(commit(node, 3), ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::broker
