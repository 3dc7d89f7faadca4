#include "node/api_tests/node_test.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"

namespace moldau::broker::testing {
namespace {

// "topic: partitions", in the order of the answer.
template <class Topics>
std::vector<std::string> answered_topics(const Topics& topics) {
  std::vector<std::string> lines;
  for (const auto& topic : topics) {
    lines.push_back(std::string(topic.name.view()) + ":");
    for (const auto& partition : topic.partitions) {
      EXPECT_EQ(partition.error_code, wire::ErrorCode::kUnknownTopicOrPartition);
      lines.back() += " " + std::to_string(partition.partition_index.value());
    }
  }
  return lines;
}

// A topic twice in a request, with others between.
template <class Request>
Request scattered_request() {
  Request request;
  for (const auto& [name, partition] :
       {std::pair("b", 0), std::pair("a", 0), std::pair("b", 2), std::pair("a", 1)}) {
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.partitions.emplace_back().partition_index = base::PartitionIndex(partition);
  }
  return request;
}

const std::vector<std::string> kGathered{"b: 0 2", "a: 0 1"};

TEST(Offsets, ATopicIsAnsweredOnceWhereverItIsNamed) {
  TestNode node;
  const auto listed = node.run(handle_list_offsets(node.broker->shard(0),
                                                   node.context(wire::ApiKey::kListOffsets, 7),
                                                   scattered_request<wire::ListOffsetsRequest>()));
  EXPECT_EQ(answered_topics(listed.topics), kGathered);
  const auto committed = node.run(
      handle_offset_commit(node.broker->shard(0), node.context(wire::ApiKey::kOffsetCommit, 8),
                           scattered_request<wire::OffsetCommitRequest>()));
  EXPECT_EQ(answered_topics(committed.topics), kGathered);
}

// The loops are asked side by side.
TEST(Offsets, EachPartitionOfALongQuestionGetsItsOwnAnswer) {
  constexpr std::int32_t kPartitions = 300;
  TestNode node;
  node.declare("t", kPartitions);
  wire::ListOffsetsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("t");
  for (std::int32_t i = kPartitions; i >= 0; --i) {  // One more than there are.
    auto& asked = topic.partitions.emplace_back();
    asked.partition_index = base::PartitionIndex(i);
    asked.timestamp = base::Timestamp(-1);
  }
  const auto listed = node.run(handle_list_offsets(
      node.broker->shard(0), node.context(wire::ApiKey::kListOffsets, 7), request));
  const auto& answers = listed.topics.at(0).partitions;
  ASSERT_EQ(answers.size(), topic.partitions.size());
  EXPECT_EQ(answers[0].error_code, wire::ErrorCode::kUnknownTopicOrPartition);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    EXPECT_EQ(answers[i].partition_index, topic.partitions[i].partition_index);
    if (i > 0) EXPECT_EQ(answers[i].offset, base::Offset(0)) << i;
  }
}

}  // namespace
}  // namespace moldau::broker::testing
