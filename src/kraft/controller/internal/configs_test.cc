#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

class ProducerIdsTest : public ControllerTest {};

class ConfigsTest : public ControllerTest {
 protected:
  void SetUp() override {
    start_broker(1);
    create("t", 1);
  }
  std::string alter(std::int8_t type, std::string name, std::string key, std::int8_t operation,
                    std::optional<std::string> value, bool validate_only = false) {
    wire::IncrementalAlterConfigsRequest request;
    request.resources.emplace_back();
    request.resources[0].resource_type = type;
    request.resources[0].resource_name = std::move(name);
    request.resources[0].configs.push_back({.name = std::move(key),
                                            .config_operation = operation,
                                            .value = std::move(value),
                                            .unknown_tags = {}});
    request.validate_only = validate_only;
    const auto answer = serve(request).responses[0];
    return std::string(wire::name(answer.error_code)) + ": " + answer.error_message.value_or("");
  }
  std::string stored(metadata::ResourceType type, std::string_view name, std::string_view key) {
    const auto& values = controller_.image().configs(type, name);
    const auto at = values.find(key);
    return at == values.end() ? "none" : at->second;
  }
  std::string topic(std::string_view key) {
    return stored(metadata::ResourceType::kTopic, "t", key);
  }
};

TEST_F(ConfigsTest, TopicConfigsAreSetAndRemoved) {
  EXPECT_EQ(alter(2, "t", "retention.ms", 0, "5"), "NONE: ");
  EXPECT_EQ(topic("retention.ms"), "5");
  EXPECT_EQ(alter(2, "t", "retention.ms", 0, "5"), "NONE: ");
  EXPECT_EQ(records_, 0u);
  EXPECT_EQ(alter(2, "t", "retention.ms", 1, std::nullopt), "NONE: ");
  EXPECT_EQ(topic("retention.ms"), "none");
  EXPECT_EQ(alter(2, "t", "retention.ms", 0, "x"),
            "INVALID_CONFIG: Invalid value x for configuration retention.ms: Not a number of type "
            "LONG");
  EXPECT_TRUE(alter(2, "nope", "retention.ms", 0, "5").starts_with("UNKNOWN_TOPIC_OR_PARTITION: "));
  EXPECT_TRUE(alter(2, "", "retention.ms", 0, "5").starts_with("INVALID_REQUEST: "));
  // The name is judged before the value, the value before whether there is such a topic.
  EXPECT_TRUE(alter(2, "a b", "retention.ms", 0, "x").starts_with("INVALID_TOPIC_EXCEPTION: "));
  EXPECT_TRUE(alter(2, "nope", "retention.ms", 0, "x").starts_with("INVALID_CONFIG: "));
  EXPECT_EQ(alter(2, "t", "retention.ms", 0, "7", true), "NONE: ");
  EXPECT_EQ(topic("retention.ms"), "none");
}

TEST_F(ConfigsTest, AnInternalTopicTakesNoSettingThatWouldEmptyIt) {
  const std::string name = "__consumer_offsets";
  EXPECT_EQ(create_error(name, 1, 1, {{"cleanup.policy", "delete"}}),
            "INVALID_CONFIG: cleanup.policy=delete could delete groups and committed offsets. "
            "__consumer_offsets needs cleanup.policy=compact, and is neither tiered nor linked.");
  create(name, 1);
  for (const int operation : {0, 1, 2}) {
    EXPECT_TRUE(alter(2, name, "cleanup.policy", static_cast<std::int8_t>(operation), "delete")
                    .starts_with("INVALID_CONFIG"))
        << operation;
  }
  wire::AlterConfigsRequest replace_all;
  replace_all.resources.emplace_back().resource_type = 2;
  replace_all.resources[0].resource_name = name;
  EXPECT_EQ(serve(replace_all).responses[0].error_code, wire::ErrorCode::kInvalidConfig);
  EXPECT_EQ(stored(metadata::ResourceType::kTopic, name, "cleanup.policy"), "compact");
}

TEST_F(ConfigsTest, ListsGrowAndShrink) {
  EXPECT_EQ(alter(2, "t", "cleanup.policy", 2, "compact"), "NONE: ");
  EXPECT_EQ(topic("cleanup.policy"), "delete,compact");
  EXPECT_EQ(alter(2, "t", "cleanup.policy", 2, "compact"), "NONE: ");
  EXPECT_EQ(topic("cleanup.policy"), "delete,compact");
  EXPECT_EQ(alter(2, "t", "cleanup.policy", 3, "delete"), "NONE: ");
  EXPECT_EQ(topic("cleanup.policy"), "compact");
  EXPECT_EQ(alter(2, "t", "retention.ms", 2, "5"),
            "INVALID_CONFIG: Can't APPEND to key retention.ms because its type is not LIST.");
  EXPECT_EQ(alter(16, "m", "metrics", 2, "a."),
            "INVALID_CONFIG: Can't APPEND to key metrics because its type is not LIST.");
  EXPECT_TRUE(alter(2, "t", "retention.ms", 9, "5").starts_with("INVALID_REQUEST: "));
  EXPECT_TRUE(alter(2, "t", "retention.ms", 0, std::nullopt).starts_with("INVALID_REQUEST: "));
}

TEST_F(ConfigsTest, BrokerGroupAndMetricsConfigsAreStored) {
  using metadata::ResourceType;
  EXPECT_EQ(alter(4, "", "log.retention.ms", 0, "5"), "NONE: ");
  EXPECT_EQ(alter(4, "1", "log.retention.ms", 0, "6"), "NONE: ");
  EXPECT_EQ(stored(ResourceType::kBroker, "1", "log.retention.ms"), "6");
  EXPECT_TRUE(alter(4, "x", "log.retention.ms", 0, "6").starts_with("INVALID_REQUEST: "));
  EXPECT_TRUE(alter(4, "55", "log.retention.ms", 0, "6").starts_with("BROKER_ID_NOT_REGISTERED: "));
  EXPECT_EQ(alter(4, "1", "num.partitions", 0, "6"),
            "INVALID_REQUEST: Cannot update these configs dynamically: [num.partitions]");
  EXPECT_EQ(alter(4, "1", "num.partitions", 1, std::nullopt), "NONE: ");
  EXPECT_TRUE(alter(4, "", "log.retention.ms", 0, "x").starts_with("INVALID_REQUEST: "));
  EXPECT_EQ(alter(32, "g", "consumer.session.timeout.ms", 0, "50000"), "NONE: ");
  EXPECT_TRUE(
      alter(32, "g", "consumer.session.timeout.ms", 0, "1").starts_with("INVALID_CONFIG: "));
  EXPECT_EQ(alter(16, "m", "interval.ms", 0, "1000"), "NONE: ");
  EXPECT_TRUE(alter(16, "m", "interval.ms", 0, "1").starts_with("INVALID_REQUEST: "));
  EXPECT_TRUE(alter(16, "m", "match", 0, "x").starts_with("INVALID_CONFIG: "));
  // Another broker may act on what this node does not.
  EXPECT_EQ(alter(4, "1", "num.io.threads", 0, "9"), "NONE: ");
  EXPECT_TRUE(alter(99, "m", "interval.ms", 0, "1000").starts_with("UNSUPPORTED_VERSION: "));
}

// Which directories a broker has, only that broker can say.
TEST_F(ConfigsTest, DirectoriesAreCordonedByWayOfTheirBroker) {
  const std::string refused = "INVALID_CONFIG: When updating cordoned.log.dirs via controllers,";
  EXPECT_TRUE(alter(4, "1", "cordoned.log.dirs", 0, "/a").starts_with(refused));
  forwarded_ = true;
  EXPECT_EQ(alter(4, "1", "cordoned.log.dirs", 0, "/a,/b"), "NONE: ");
  forwarded_ = false;
  EXPECT_TRUE(alter(4, "1", "cordoned.log.dirs", 0, "/a,/c").starts_with(refused));
  EXPECT_TRUE(alter(4, "1", "cordoned.log.dirs", 2, "/c").starts_with(refused));
  EXPECT_EQ(alter(4, "1", "cordoned.log.dirs", 0, "/b"), "NONE: ");
  EXPECT_EQ(alter(4, "1", "cordoned.log.dirs", 1, std::nullopt), "NONE: ");
}

TEST_F(ConfigsTest, ADrainedBrokerIsCordonedWhileItIsDownAndWhileItStarts) {
  const auto is_open = [&] {
    return controller_.image().broker(BrokerId(2))->has_uncordoned_dirs();
  };
  start_broker(2);
  beat(2, true, true);
  forwarded_ = true;
  EXPECT_EQ(alter(4, "2", "cordoned.log.dirs", 0, "*"), "NONE: ");
  EXPECT_FALSE(is_open());
  now_ = now_ + seconds(60);
  run_upkeep();
  cordoned_[2] = {};
  start_broker(2, 2);
  EXPECT_FALSE(is_open());
  EXPECT_EQ(alter(4, "2", "cordoned.log.dirs", 1, std::nullopt), "NONE: ");
  beat(2);
  EXPECT_TRUE(is_open());
}

TEST_F(ConfigsTest, AClusterWideValueCountsForElections) {
  EXPECT_EQ(alter(4, "", "unclean.leader.election.enable", 0, "true"), "NONE: ");
  start_broker(2);
  wire::CreateTopicsRequest request;
  request.topics.emplace_back();
  request.topics[0].name = base::TopicName("u");
  request.topics[0].num_partitions = -1;
  request.topics[0].replication_factor = -1;
  request.topics[0].assignments.emplace_back();
  request.topics[0].assignments[0].broker_ids = {BrokerId(1), BrokerId(2)};
  serve(request);
  beat(2, true);
  EXPECT_FALSE(beat(2).is_fenced);
  EXPECT_EQ(partition("u", 0).isr, metadata::Replicas({BrokerId(1)}));
  beat(1, true);
  EXPECT_EQ(partition("u", 0).leader, BrokerId(2));
  EXPECT_EQ(partition("u", 0).leader_recovery_state, metadata::LeaderRecoveryState::kRecovering);
}

TEST_F(ConfigsTest, TheOlderRequestReplacesEverything) {
  alter(2, "t", "retention.ms", 0, "5");
  alter(2, "t", "segment.ms", 0, "6");
  wire::AlterConfigsRequest request;
  request.resources.emplace_back();
  request.resources[0].resource_type = 2;
  request.resources[0].resource_name = "t";
  request.resources[0].configs.push_back(
      {.name = "retention.bytes", .value = "7", .unknown_tags = {}});
  EXPECT_EQ(serve(request).responses[0].error_code, ErrorCode::kNone);
  EXPECT_EQ(topic("retention.ms"), "none");
  EXPECT_EQ(topic("segment.ms"), "none");
  EXPECT_EQ(topic("retention.bytes"), "7");
}

TEST_F(ConfigsTest, OneResourceTwiceIsRefused) {
  wire::IncrementalAlterConfigsRequest request;
  for (int i = 0; i < 2; ++i) {
    request.resources.emplace_back();
    request.resources.back().resource_type = 2;
    request.resources.back().resource_name = "t";
  }
  const auto response = serve(request);
  ASSERT_EQ(response.responses.size(), 1u);
  EXPECT_EQ(response.responses[0].error_code, ErrorCode::kInvalidRequest);
}

TEST_F(ProducerIdsTest, ProducerIdsComeInBlocks) {
  start_broker(1);
  wire::AllocateProducerIdsRequest request;
  request.broker_id = BrokerId(1);
  request.broker_epoch = epochs_[1];
  for (const std::int64_t first : {0, 1000, 2000}) {
    const auto response = serve(request);
    EXPECT_EQ(response.producer_id_start, base::ProducerId(first));
    EXPECT_EQ(response.producer_id_len, 1000);
  }
  request.broker_epoch = BrokerEpoch(99);
  EXPECT_EQ(serve(request).error_code, ErrorCode::kStaleBrokerEpoch);
}

class FeaturesTest : public ControllerTest {
 protected:
  std::string update(std::string feature, std::int16_t level, std::int8_t type = 1) {
    wire::UpdateFeaturesRequest request;
    request.feature_updates.emplace_back();
    request.feature_updates[0].feature = std::move(feature);
    request.feature_updates[0].max_version_level = level;
    request.feature_updates[0].upgrade_type = type;
    const auto response = serve(request);
    return std::string(wire::name(response.error_code)) + ": " +
           response.error_message.value_or("");
  }
};

TEST_F(FeaturesTest, OnlyWhatIsServedMayBeFinalized) {
  EXPECT_EQ(update("metadata.version", 33), "NONE: ");
  EXPECT_TRUE(update("metadata.version", 34).starts_with("INVALID_UPDATE_VERSION: "));
  EXPECT_EQ(
      update("share.version", 3),
      "INVALID_UPDATE_VERSION: The update failed for all features since the following feature "
      "had an error: Invalid update version 3 for feature share.version. Local controller 100 "
      "only supports versions 0-2");
  EXPECT_EQ(update("share.version", 0), "NONE: ");
  EXPECT_TRUE(update("metadata.version", -1).starts_with("INVALID_UPDATE_VERSION: "));
  EXPECT_EQ(update("kraft.version", 1), "NONE: ");
  EXPECT_TRUE(update("kraft.version", 0, 2).starts_with("INVALID_UPDATE_VERSION: "));
  EXPECT_TRUE(update("metadata.version", 33, 0).starts_with("INVALID_UPDATE_VERSION: "));
}

// Regression: a record of a feature that nobody knows came into the log.
TEST_F(FeaturesTest, TheLevelZeroOfSomethingUnknownIsNoFeature) {
  EXPECT_EQ(
      update("unknown.version", 0),
      "INVALID_UPDATE_VERSION: The update failed for all features since the following feature "
      "had an error: Invalid update version 0 for feature unknown.version. Feature "
      "unknown.version not found.");
}

TEST_F(FeaturesTest, ADowngradeMustBeAskedForAndLoseNothing) {
  EXPECT_NE(update("metadata.version", 29).find("Can't downgrade"), std::string::npos);
  EXPECT_NE(update("metadata.version", 29, 2).find("Refusing to perform"), std::string::npos);
  EXPECT_NE(update("metadata.version", 29, 3).find("not supported in this version"),
            std::string::npos);
  EXPECT_EQ(controller_.image().metadata_version()->level(), 33);
}

TEST_F(FeaturesTest, EachBrokerMustKnowTheLevel) {
  auto old = registration(1);
  for (auto& feature : old.features) {
    if (feature.name != "metadata.version") continue;
    feature.min_supported_version = feature.max_supported_version = 33;
  }
  ASSERT_EQ(serve(old).error_code, ErrorCode::kNone);
  EXPECT_NE(update("metadata.version", 29, 2).find("Broker 1 only supports versions 33-33"),
            std::string::npos);
}

}  // namespace
}  // namespace moldau::controller
