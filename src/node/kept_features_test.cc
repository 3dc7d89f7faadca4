// A directory with the features that Apache Kafka 4.4 finalizes unless told otherwise.
#include <map>

#include "node/node_test.h"
#include "storage/snapshot_files.h"

namespace moldau::broker {
namespace {

const controller::BootstrapOptions kDefaultsOf44{
    .metadata_version = metadata::metadata_version_of(33),
    .features = {{"eligible.leader.replicas.version", 1},
                 {"group.version", 1},
                 {"share.version", 2},
                 {"streams.version", 1},
                 {"transaction.version", 2}}};

class KeptFeatures : public ServingNodeTest {
 protected:
  void SetUp() override { format(); }

  // From 4.4 on the first records stand in the metadata log's snapshot 0-0, with the voters.
  void bootstrap_as_44_does() {
    const std::string path = "/data/__cluster_metadata-0/" + storage::to_file_name({});
    const auto formatted = run(rt::read_file(node_.disk(), path));
    ASSERT_TRUE(formatted.has_value()) << formatted.error().to_string();
    const auto head = raft::read_snapshot_head(*formatted);
    ASSERT_TRUE(head.has_value()) << head.error();
    const auto bytes = raft::snapshot_bytes({.id = raft::kBootstrapSnapshotId,
                                             .last_contained_log_time = base::Timestamp(1),
                                             .written_at = base::Timestamp(1),
                                             .kraft_version = raft::kKRaftVersion1,
                                             .voters = head->control.voters},
                                            values_of(kDefaultsOf44));
    ASSERT_TRUE(run(rt::write_file_atomically(node_.disk(), path, bytes)).has_value());
    ASSERT_TRUE(run(node_.disk().remove("/data/bootstrap.checkpoint")).has_value());
  }
  void lose_power() {
    node_.crash(sim::CrashKind::kPower);
    channel_.reset();
    broker_.reset();
    node_.restart();
    serve();
  }
  void expect_kept() {
    const ImagePtr image = broker_->image();
    EXPECT_EQ(image->feature_level("metadata.version"), 33);
    EXPECT_EQ(image->features(),
              (std::map<std::string, std::int16_t, std::less<>>(kDefaultsOf44.features.begin(),
                                                                kDefaultsOf44.features.end())));
  }
  [[nodiscard]] bool has_leader(const std::string& name) const {
    const metadata::Topic* topic = broker_->image()->topic(name);
    const auto* partition =
        topic == nullptr ? nullptr : topic->partitions.find(base::PartitionIndex(0));
    return partition != nullptr && partition->leader == base::BrokerId(1) &&
           partition->isr.contains(base::BrokerId(1));
  }
};

TEST_F(KeptFeatures, AreKeptThroughStopsAndLossesOfPower) {
  bootstrap_with(kDefaultsOf44);
  serve();
  expect_kept();
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("t");
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  ASSERT_EQ(call<wire::CreateTopicsResponse>(request).topics.at(0).error_code,
            wire::ErrorCode::kNone);
  // With eligible leader replicas an unclean stop empties the ISR, and the last leader leads again.
  lose_power();
  expect_kept();
  EXPECT_TRUE(world_.run_until([&] { return has_leader("t"); }, 10s));
}

// Regression: those records were taken for the state of the cluster, and never got into the log.
TEST_F(KeptFeatures, AreReadFromWhere44PutsThem) {
  bootstrap_as_44_does();
  serve();
  expect_kept();
  lose_power();
  expect_kept();
}

TEST_F(KeptFeatures, AreNamedInApiVersions) {
  bootstrap_with(kDefaultsOf44);
  serve();
  const auto client = connect(9092);
  ASSERT_NE(client, nullptr);
  const wire::ApiVersionsResponse& said = client->api_versions();
  EXPECT_EQ(said.finalized_features.size(), kDefaultsOf44.features.size() + 2);
  for (const auto& feature : said.supported_features) {
    EXPECT_EQ(metadata::supported_range(feature.name).max, feature.max_version) << feature.name;
    EXPECT_GT(feature.max_version, 0) << feature.name;
  }
  sim::run_task(world_, loop(), client->close_and_join());
}

}  // namespace
}  // namespace moldau::broker
