#include "quorum/tiered_topics.h"

#include "metadata/kafka_tier.h"
#include "quorum/replica_test.h"

namespace moldau::broker::testing {
namespace {

const base::TopicId kHistoryId(base::Uuid{.msb = 7, .lsb = 7});

wire::TopicRecord history_topic() {
  return {.name = base::TopicName("history"), .topic_id = kHistoryId};
}

wire::ConfigRecord history_tiered(const std::string& value) {
  return {.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
          .resource_name = "history",
          .name = "remote.storage.enable",
          .value = value};
}

// The error of a start with these records and that partition; empty when the node starts.
std::string start_after(const std::vector<wire::MetadataRecord>& records,
                        const std::string& partition = "history-0") {
  TestQuorum quorum({});
  quorum.start_all();
  EXPECT_TRUE(quorum.await([&] { return quorum.leader().has_value(); }));
  for (const wire::MetadataRecord& record : records) {
    EXPECT_TRUE(quorum.commit(
        1, {std::string(metadata::encode_record({.record = record, .version = 0})->text())}));
  }
  quorum.stop(1);
  EXPECT_TRUE(
      quorum.run(quorum.node->disk().make_directories(TestQuorum::path(1) + "/" + partition)));
  return quorum.start(1) ? "" : quorum.error;
}

// Guards: unserved-data
TEST(TieredTopics, ADirectoryWithOneIsRefused) {
  const auto topic = history_topic();
  const auto on = history_tiered(" TRUE");
  EXPECT_TRUE(start_after({topic, on}).starts_with("the topic history is in"));
  EXPECT_EQ(start_after({topic, on}, "other-0"), "");
  const wire::FeatureLevelRecord own_tier{.name = "moldau.version", .feature_level = 5};
  EXPECT_EQ(start_after({own_tier, topic, on}), "");
  EXPECT_EQ(start_after({topic, on, history_tiered("false")}), "");
  EXPECT_EQ(start_after({topic, on, wire::RemoveTopicRecord{.topic_id = kHistoryId}, topic}), "");
}

TEST(TieredTopics, ANewTopicDoesNotInheritTheTierOfOneOlderThanTheLog) {
  const wire::RemoveTopicRecord removal{.topic_id = base::TopicId(base::Uuid{.msb = 6, .lsb = 6})};
  EXPECT_EQ(start_after({history_tiered("true"), removal, history_topic()}), "");
}

TEST(TieredTopics, OnlyBrokersWithAReplicaAreConcerned) {
  const base::BrokerId holder(1);
  const base::BrokerId other(2);
  const wire::PartitionRecord partition{.partition_id = base::PartitionIndex(0),
                                        .topic_id = kHistoryId,
                                        .replicas = {holder},
                                        .isr = {holder}};
  metadata::Delta delta{metadata::Image{}};
  for (const auto& record :
       std::vector<wire::MetadataRecord>{history_topic(), history_tiered("true"), partition}) {
    ASSERT_TRUE(delta.apply({.record = record, .version = 0}));
  }
  const metadata::Image image = delta.take_image();
  EXPECT_TRUE(tiered_replica_error(image, holder));
  EXPECT_FALSE(tiered_replica_error(image, other));
  for (const auto& changes :
       {metadata::Changes{.partitions = {{kHistoryId, base::PartitionIndex(0)}}},
        metadata::Changes{
            .configs = {{.type = metadata::ResourceType::kTopic, .name = "history"}}}}) {
    EXPECT_TRUE(tiered_replica_error(image, holder, changes));
    EXPECT_FALSE(tiered_replica_error(image, other, changes));
  }
}

}  // namespace
}  // namespace moldau::broker::testing
