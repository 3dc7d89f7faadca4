#include "membership/metadata_publisher.h"

#include <variant>
#include <vector>

#include "metadata/delta.h"
#include "metadata/snapshot.h"
#include "node/api_tests/node_test.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/alter_client_quotas_response.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"

namespace moldau::broker::testing {
namespace {

class MetadataPublisherTest : public ::testing::Test {
 protected:
  void SetUp() override { node.create("t", 1); }

  // As the leader of the quorum sends it to a node that is far behind.
  void take_snapshot(const metadata::Image& image) {
    std::vector<base::SharedBytes> records;
    for (const metadata::Record& record : metadata::snapshot_records(image)) {
      records.push_back(*metadata::encode_record(record));
    }
    MetadataPublisher& publisher = node.broker->publisher();
    publisher.begin_snapshot(
        {.offset = publisher.image_offset() + 1, .epoch = base::LeaderEpoch(1)},
        base::Timestamp(1));
    publisher.handle_snapshot_records(records);
    publisher.end_snapshot();
  }
  [[nodiscard]] bool has_quotas() const {
    return node.broker->shard(0).quotas().enabled() && node.broker->shard(1).quotas().enabled();
  }

  TestNode node;
};

// Another topic like the one that there is, and a quota.
metadata::Image with_more(const metadata::Image& image, const base::TopicId& id) {
  metadata::Delta delta(image);
  const auto add = [&](auto record) {
    EXPECT_TRUE(delta.apply({.record = std::move(record), .version = 0}).has_value());
  };
  wire::TopicRecord topic;
  topic.name = base::TopicName("more");
  topic.topic_id = id;
  add(topic);
  for (const metadata::Record& record : metadata::snapshot_records(image)) {
    const auto* known = std::get_if<wire::PartitionRecord>(&record.record);
    if (known == nullptr) continue;
    wire::PartitionRecord partition = *known;
    partition.topic_id = id;
    add(partition);
  }
  wire::ClientQuotaRecord quota;
  quota.entity.push_back({.entity_type = "user", .entity_name = std::nullopt, .unknown_tags = {}});
  quota.key = metadata::kProducerByteRate;
  quota.value = 1'000;
  add(quota);
  return delta.take_image();
}

// An older release has stored the policy, or has let the topic inherit it.
TEST_F(MetadataPublisherTest, APolicyThatWouldEmptyAnInternalTopicHasNoEffect) {
  node.create("__consumer_offsets", 1);
  for (const auto& policy : {std::optional<std::string>("delete"), std::optional<std::string>()}) {
    metadata::Delta delta(*node.broker->image());
    wire::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kTopic);
    record.resource_name = "__consumer_offsets";
    record.name = "cleanup.policy";
    record.value = policy;
    ASSERT_TRUE(delta.apply({.record = record, .version = 0}).has_value());
    take_snapshot(delta.take_image());
    node.world.run_for(1s);
    const storage::LogOptions& options = node.partition("__consumer_offsets", 0)->log()->options();
    EXPECT_FALSE(options.cleanup_delete);
    EXPECT_TRUE(options.cleanup_compact);
  }
  EXPECT_TRUE(node.log.contains("has no effect on this broker"));
}

// Regression: a snapshot was in the image and nowhere else.
TEST_F(MetadataPublisherTest, TheLoopsActOnASnapshotThatComesLate) {
  const ImagePtr before = node.broker->image();
  const base::TopicId id(base::Uuid{.msb = 7, .lsb = 7});
  take_snapshot(with_more(*before, id));
  const base::TopicIdPartition more{.topic_id = id, .partition = base::PartitionIndex(0)};
  const auto is_held = [&] {
    return node.broker->shard(loop_of(more, 2)).partitions().holds(more);
  };
  const auto has_more = [&] { return has_quotas() && is_held(); };
  EXPECT_TRUE(node.world.run_until(has_more, 10s));
  take_snapshot(*before);
  const auto has_less = [&] { return !has_quotas() && !is_held(); };
  EXPECT_TRUE(node.world.run_until(has_less, 10s));
  EXPECT_NE(node.partition("t", 0), nullptr);
}

rt::Task<> remove_topic(Broker& broker, base::TopicName name) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = 10s;
  request.topics.emplace_back().name = std::move(name);
  const auto removed =
      co_await broker.controller_channel().call<wire::DeleteTopicsResponse>(std::move(request));
  EXPECT_TRUE(removed.has_value());
}

// A start that begins with the snapshot has no record of the deletion: it would keep the files.
TEST_F(MetadataPublisherTest, ASnapshotWaitsUntilTheFilesOfDeletedTopicsAreGone) {
  ASSERT_EQ(node.produce("t", 0, batch_of({})).error_code, wire::ErrorCode::kNone);
  const auto has_files = [&] { return node.run(node.node->disk().info("/data/t-0")).has_value(); };
  ASSERT_TRUE(has_files());
  rt::Scope removing(node.node->loop(0));
  removing.spawn(remove_topic(*node.broker, base::TopicName("t")));
  const auto unknown = [&] { return node.broker->image()->topic("t") == nullptr; };
  ASSERT_TRUE(node.world.run_until(unknown, 10s));
  const auto opened = node.run(node.broker->publisher().open_snapshot());
  ASSERT_TRUE(opened.has_value());
  EXPECT_GT(opened->id.offset, base::Offset(0));
  EXPECT_FALSE(has_files());
  node.run(removing.join());
}

// Regression: it follows the log and has no partitions, so that it never heard of them.
TEST(MetadataPublisher, AControllerAloneKnowsTheQuotas) {
  TestNode node(1, {{"process.roles", "controller"},
                    {"listeners", "CONTROLLER://:9093"},
                    {"advertised.listeners", "CONTROLLER://server:9093"}});
  wire::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({.entity_type = "user", .entity_name = std::nullopt, .unknown_tags = {}});
  entry.ops.push_back(
      {.key = std::string(metadata::kControllerMutationRate), .value = 1, .unknown_tags = {}});
  const auto answer = node.run(
      node.broker->controller_channel().call<wire::AlterClientQuotasResponse>(std::move(request)));
  ASSERT_TRUE(answer.has_value());
  EXPECT_TRUE(node.world.run_until([&] { return node.broker->shard(0).quotas().enabled(); }, 10s));
}

}  // namespace
}  // namespace moldau::broker::testing
