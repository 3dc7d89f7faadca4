#include "node/api_tests/node_test.h"

namespace moldau::broker::testing {
namespace {

using wire::ErrorCode;

class DeleteRecordsTest : public ::testing::Test {
 protected:
  // The new low watermark, or the error's name.
  std::string remove(const std::string& topic, std::int32_t partition, std::int64_t offset) {
    wire::DeleteRecordsRequest request;
    auto& of = request.topics.emplace_back();
    of.name = base::TopicName(topic);
    auto& wanted = of.partitions.emplace_back();
    wanted.partition_index = base::PartitionIndex(partition);
    wanted.offset = base::Offset(offset);
    const auto response = node.run(handle_delete_records(
        node.broker->shard(0), node.context(wire::ApiKey::kDeleteRecords, 2), request));
    const auto& result = response.topics.at(0).partitions.at(0);
    if (result.error_code == ErrorCode::kNone) return std::to_string(result.low_watermark.value());
    EXPECT_EQ(result.low_watermark, base::kNoOffset);
    return std::string(wire::name(result.error_code));
  }
  TestNode node;
};

TEST_F(DeleteRecordsTest, MovesTheStartThatReadersSee) {
  node.create("t", 2);
  for (const std::int32_t partition : {0, 1}) {  // one of them lives on another loop
    for (int i = 0; i < 10; ++i) node.produce("t", partition, batch_of({}));
    EXPECT_EQ(remove("t", partition, 4), "4");
    EXPECT_EQ(remove("t", partition, 2), "4");  // It never moves back.
    const auto fetched = node.fetch(TestNode::fetch_request("t", {{partition, 4}}));
    EXPECT_EQ(part_of(fetched, partition).log_start_offset, base::Offset(4));
    EXPECT_EQ(offsets_of(fetched, partition).front(), 4);
    const auto gone = node.fetch(TestNode::fetch_request("t", {{partition, 3}}));
    EXPECT_EQ(part_of(gone, partition).error_code, ErrorCode::kOffsetOutOfRange);
    EXPECT_EQ(remove("t", partition, -1), "10");  // all that is readable
    EXPECT_EQ(node.produce("t", partition, batch_of({})).base_offset, base::Offset(10));
  }
}

TEST_F(DeleteRecordsTest, TheLogTellsWhatIsGone) {
  node.create("t", 1);
  for (int i = 0; i < 5; ++i) node.produce("t", 0, batch_of({}));
  node.node->loop(0).log().set_level(base::LogLevel::kInfo);
  EXPECT_EQ(remove("t", 0, 4), "4");
  EXPECT_EQ(remove("t", 0, 2), "4");  // Nothing has changed.
  EXPECT_EQ(remove("t", 0, 9), "OFFSET_OUT_OF_RANGE");
  const std::string line = "deleted the records of t-0 below offset ";
  EXPECT_NE(node.log.find(line + "4\n"), std::string::npos) << node.log;
  EXPECT_EQ(node.log.find(line), node.log.rfind(line)) << node.log;
}

TEST_F(DeleteRecordsTest, EachPartitionHasItsOwnAnswer) {
  node.create("t", 2);
  for (const std::int32_t partition : {0, 1}) {
    for (int i = 0; i < 5; ++i) node.produce("t", partition, batch_of({}));
  }
  wire::DeleteRecordsRequest request;
  const auto add = [&](const char* topic, std::int32_t partition, std::int64_t offset) {
    auto& of = request.topics.emplace_back();
    of.name = base::TopicName(topic);
    auto& wanted = of.partitions.emplace_back();
    wanted.partition_index = base::PartitionIndex(partition);
    wanted.offset = base::Offset(offset);
  };
  add("t", 1, 4);
  add("t", -1, 1);
  add("missing", 0, 1);
  add("t", 7, 1);
  add("t", 0, 3);
  const auto response = node.run(handle_delete_records(
      node.broker->shard(0), node.context(wire::ApiKey::kDeleteRecords, 2), request));
  std::vector<std::string> told;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      told.push_back(std::string(topic.name.view()) + " " +
                     std::to_string(partition.partition_index.value()) + ": " +
                     std::string(wire::name(partition.error_code)) + " " +
                     std::to_string(partition.low_watermark.value()));
    }
  }
  EXPECT_EQ(told, (std::vector<std::string>{"missing 0: UNKNOWN_TOPIC_OR_PARTITION -1",
                                            "t -1: UNKNOWN_TOPIC_OR_PARTITION -1", "t 0: NONE 3",
                                            "t 1: NONE 4", "t 7: UNKNOWN_TOPIC_OR_PARTITION -1"}));
}

TEST_F(DeleteRecordsTest, MistakesAreNamed) {
  node.create("t", 1);
  node.create("compacted", 1, {{"cleanup.policy", "compact"}});
  node.create("both", 1, {{"cleanup.policy", "compact,delete"}});
  EXPECT_EQ(remove("t", 0, 1), "OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(remove("t", 0, -2), "OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(remove("t", 1, 0), "UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(remove("u", 0, 0), "UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(remove("compacted", 0, 0), "POLICY_VIOLATION");
  EXPECT_EQ(remove("both", 0, 0), "0");
  EXPECT_EQ(remove("__consumer_offsets", 0, 0), "UNKNOWN_TOPIC_OR_PARTITION");
  node.create("__consumer_offsets", 1);
  EXPECT_EQ(remove("__consumer_offsets", 0, 0), "INVALID_TOPIC_EXCEPTION");
}

}  // namespace
}  // namespace moldau::broker::testing
