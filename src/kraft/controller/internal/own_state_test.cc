#include "config/lineage_settings.h"
#include "controller/internal/controller_fixture.h"
#include "metadata/era_of.h"
#include "metadata/moldau_version.h"
#include "wire/membership_tags.h"

namespace moldau::controller {
namespace {

// The controller is node 100.
class OwnState : public ControllerTest {
 protected:
  // As the earlier releases formatted it.
  explicit OwnState(Settings with = settings())
      : ControllerTest(std::move(with), {.metadata_version = metadata::metadata_version_of(30)}) {}

  enum class Runs : std::uint8_t { kThis, kFourthRelease, kThirdRelease, kFirstRelease, kKafka };

  wire::BrokerRegistrationRequest node(int id, Runs runs) {
    auto request = registration(id);
    if (runs == Runs::kThirdRelease || runs == Runs::kFourthRelease) {
      for (auto& feature : request.features) {
        if (feature.name != metadata::kMoldauVersionFeature) continue;
        feature.max_supported_version = runs == Runs::kThirdRelease ? 2 : 3;
      }
    } else if (runs != Runs::kThis) {
      std::erase_if(request.features, [](const auto& feature) {
        return feature.name == metadata::kMoldauVersionFeature;
      });
    }
    if (runs == Runs::kThis || runs == Runs::kKafka) return request;
    std::erase_if(request.features, [](const auto& feature) {
      return feature.name == metadata::kShareFeature || feature.name == metadata::kStreamsFeature;
    });
    for (auto& feature : request.features) {
      if (feature.name == metadata::kMetadataVersionFeature) feature.max_supported_version = 30;
    }
    return request;
  }
  bool broker_joins(int id, Runs runs) {
    return serve(node(id, runs)).error_code == ErrorCode::kNone;
  }
  bool controller_joins(int id, Runs runs) {
    wire::ControllerRegistrationRequest request;
    request.controller_id = BrokerId(id);
    for (const auto& feature : node(id, runs).features) {
      request.features.push_back({.name = feature.name,
                                  .min_supported_version = feature.min_supported_version,
                                  .max_supported_version = feature.max_supported_version});
    }
    return serve(request).error_code == ErrorCode::kNone;
  }
  std::string create_table(const std::string& name) {
    return create(name, 1, 1, {{"moldau.lookup", "true"}, {"cleanup.policy", "compact"}})
        .topics.at(0)
        .error_message.value_or("");
  }
  std::string create_checked(const std::string& name) {
    return create(name, 1, 1, {{"moldau.schema.value", "id"}})
        .topics.at(0)
        .error_message.value_or("");
  }
  void delete_named(const std::string& topic) {
    wire::DeleteTopicsRequest request;
    request.topic_names.emplace_back(topic);
    serve(request);
  }
  bool set_link(std::optional<std::string> source) {
    wire::ChangeLinksRequest request;
    auto& change = request.changes.emplace_back();
    change.of_link = true;
    change.name = "west";
    change.settings.push_back({.name = "source", .value = std::move(source)});
    return serve(request).results.at(0).error_code == ErrorCode::kNone;
  }
  void store_of(const std::string& topic, std::string_view key, const std::string& value) {
    wire::ChangeLinksRequest request;
    auto& change = request.changes.emplace_back();
    change.name = topic;
    change.topic_id = controller_.image().topic(topic)->id;
    change.settings.push_back({.name = std::string(key), .value = value});
    ASSERT_EQ(serve(request).results.at(0).error_code, ErrorCode::kNone);
  }
  void delete_mirrored(const std::vector<std::string>& topics) {
    wire::DeleteTopicsRequest request;
    for (const std::string& topic : topics) {
      create(topic, 1);
      store_of(topic, "moldau.link.reader.us", "mirror;eu;");
      request.topic_names.emplace_back(topic);
    }
    serve(request);
  }
  // The types are 1 upgrade, 2 safe downgrade and 3 unsafe downgrade.
  std::string update(std::int16_t to, std::int8_t type) {
    wire::UpdateFeaturesRequest request;
    request.feature_updates.push_back({.feature = std::string(metadata::kMoldauVersionFeature),
                                       .max_version_level = to,
                                       .upgrade_type = type});
    return serve(request).error_message.value_or("");
  }
  [[nodiscard]] int own_level() const {
    return controller_.image().feature_level(metadata::kMoldauVersionFeature);
  }
};

TEST_F(OwnState, RaisesTheLevelAndKeepsOtherNodesOutUntilItIsRemoved) {
  start_broker(1);
  start_broker(2);
  EXPECT_EQ(own_level(), 0);
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_EQ(own_level(), 3);
  for (const Runs runs : {Runs::kKafka, Runs::kFirstRelease}) {
    EXPECT_FALSE(broker_joins(3, runs));
    EXPECT_FALSE(controller_joins(3, runs));
  }
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_EQ(own_level(), 0);
  EXPECT_TRUE(broker_joins(3, Runs::kKafka));
}

TEST_F(OwnState, OfSchemasKeepsOutTheReleaseThatWouldNotCheck) {
  start_broker(1);
  ASSERT_EQ(create_table("table"), "");
  ASSERT_EQ(create_checked("a"), "");
  ASSERT_EQ(create_checked("b"), "");
  EXPECT_EQ(own_level(), 4);
  EXPECT_FALSE(broker_joins(2, Runs::kFourthRelease));
  EXPECT_TRUE(update(3, 3).contains("need moldau.version 4: a, b."));
  delete_named("a");
  EXPECT_EQ(own_level(), 4);
  delete_named("b");
  EXPECT_EQ(own_level(), 0);
  ASSERT_TRUE(broker_joins(2, Runs::kFourthRelease));
  EXPECT_TRUE(create_checked("a").contains("Broker 2 only supports versions 0-3"));
}

TEST_F(OwnState, OfSchemasAndOfLinksComeAndGoInAnyOrder) {
  start_broker(1);
  ASSERT_TRUE(set_link("a:9092"));
  ASSERT_EQ(create_checked("a"), "");
  EXPECT_EQ(own_level(), 4);
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_EQ(own_level(), 4);
  ASSERT_TRUE(set_link("a:9092"));
  delete_named("a");
  EXPECT_EQ(own_level(), 3);
}

class OwnTier : public OwnState {
 protected:
  OwnTier() : OwnState(with_tier()) {}

  static Settings with_tier() {
    Settings with = settings();
    with.layers.file["remote.log.storage.system.enable"] = "true";
    return with;
  }
  std::string create_tiered(const std::string& name) {
    return create(name, 1, 1, {{"remote.storage.enable", "true"}})
        .topics.at(0)
        .error_message.value_or("");
  }
  std::string set_store(std::optional<std::string> id) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = std::to_underlying(metadata::ResourceType::kBroker);
    resource.configs.push_back({.name = "moldau.tier.id",
                                .config_operation = static_cast<std::int8_t>(id ? 0 : 1),
                                .value = id});
    return serve(request).responses.at(0).error_message.value_or("");
  }
};

TEST_F(OwnTier, KeepsOutTheReleasesThatWouldLoseIt) {
  start_broker(1);
  ASSERT_EQ(create_tiered("a"), "");
  EXPECT_EQ(own_level(), 7);
  EXPECT_FALSE(broker_joins(2, Runs::kFourthRelease));
  EXPECT_TRUE(update(0, 3).contains("The topic a is tiered"));
  ASSERT_EQ(set_store("one"), "");
  EXPECT_TRUE(set_store("two").contains("has a store already"));
  delete_named("a");
  EXPECT_TRUE(update(0, 3).contains("moldau.tier.id"));
  ASSERT_EQ(set_store(std::nullopt), "");
  ASSERT_EQ(update(0, 3), "");
  ASSERT_TRUE(broker_joins(2, Runs::kFourthRelease));
  EXPECT_TRUE(create_tiered("a").contains("needs moldau.version 5"));
  EXPECT_TRUE(set_store("one").contains("needs moldau.version 5"));
}

// Guards: tier
TEST_F(OwnTier, StoresAnEraOnlyForABrokerThatHasSeenTheLast) {
  start_broker(1);
  ASSERT_EQ(create_tiered("a"), "");
  const auto change = [this](const std::string& expected, const config::Era& next) {
    wire::AllocateProducerIdsRequest request;
    request.broker_id = BrokerId(1);
    request.broker_epoch = controller_.image().broker(BrokerId(1))->epoch;
    request.unknown_tags.push_back(
        {.tag = wire::kEraChangeTag,
         .bytes = base::SharedBytes::copy_of(expected + "\n" + next.to_string())});
    return serve(request).error_code;
  };
  const config::Era first{.step = 1};
  const config::Era copy{.first_epoch = base::LeaderEpoch(500), .step = 2, .is_copy = true};
  ASSERT_EQ(change("", first), ErrorCode::kNone);
  EXPECT_EQ(change("", copy), ErrorCode::kInvalidUpdateVersion);
  ASSERT_EQ(update(5, 2), "");
  EXPECT_EQ(change(first.to_string(), first), ErrorCode::kNone);
  EXPECT_EQ(own_level(), 5);
  EXPECT_EQ(metadata::era_of(controller_.image()), first);

  ASSERT_EQ(change(first.to_string(), copy), ErrorCode::kNone);
  EXPECT_EQ(own_level(), 6);
  EXPECT_EQ(controller_.image().topic("a")->partitions.find(base::PartitionIndex(0))->leader_epoch,
            copy.first_epoch);
  EXPECT_TRUE(update(5, 2).contains("--take-over"));
  delete_named("a");
  ASSERT_EQ(update(0, 3), "");
  EXPECT_FALSE(metadata::era_of(controller_.image()));
}

TEST_F(OwnTier, NeverAdoptsATopicOfKafkasTier) {
  start_broker(1);
  create("theirs", 1);
  append({{.record = wire::ConfigRecord{.resource_type = 2,
                                        .resource_name = "theirs",
                                        .name = "remote.storage.enable",
                                        .value = "true"},
           .version = 0}});
  for (const std::string& error : {create_tiered("ours"), set_store("one"), update(5, 1)}) {
    EXPECT_TRUE(error.contains("theirs is in Apache Kafka's tiered storage")) << error;
  }
  EXPECT_EQ(own_level(), 0);
}

TEST_F(OwnState, IsRefusedBesideKafka) {
  start_broker(1);
  ASSERT_TRUE(broker_joins(2, Runs::kKafka));
  EXPECT_TRUE(create_table("t").contains("which node 2 lacks"));
  EXPECT_FALSE(set_link("a:9092"));
  EXPECT_TRUE(update(1, 1).contains("Broker 2 does not support"));
}

TEST_F(OwnState, OfALoneNodeRaisesTheLevelWithTheSecond) {
  ASSERT_TRUE(controller_joins(100, Runs::kThis));
  start_broker(100);
  ASSERT_EQ(create_table("t"), "");
  EXPECT_FALSE(broker_joins(2, Runs::kKafka));
  EXPECT_EQ(own_level(), 0);
  start_broker(2);
  EXPECT_EQ(own_level(), 1);
}

TEST_F(OwnState, OfAnUpgradedClusterWaitsForTheCommand) {
  ASSERT_TRUE(controller_joins(100, Runs::kFirstRelease));
  for (int start = 0; start < 2; ++start) ASSERT_TRUE(controller_joins(100, Runs::kThis));
  start_broker(1);
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_TRUE(broker_joins(2, Runs::kFirstRelease));
  EXPECT_NE(update(1, 1), "");
  EXPECT_TRUE(broker_joins(2, Runs::kThis));
  EXPECT_EQ(own_level(), 0);
  EXPECT_EQ(update(1, 1), "");
  EXPECT_EQ(own_level(), 1);
  // From here on it is like a new cluster.
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_EQ(own_level(), 0);
  ASSERT_EQ(create_table("t"), "");
  EXPECT_EQ(own_level(), 1);
}

TEST_F(OwnState, IsListedByASafeDowngradeAndDeletedByAnUnsafeOne) {
  start_broker(1);
  start_broker(2);
  ASSERT_EQ(create_table("t"), "");
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_TRUE(update(0, 2).ends_with("deletes: moldau.lookup of topic t; the link west."));
  EXPECT_EQ(own_level(), 3);
  EXPECT_EQ(update(0, 3), "");
  EXPECT_EQ(own_level(), 0);
  EXPECT_EQ(controller_.image().configs(metadata::ResourceType::kTopic, "t").size(), 1U);
  EXPECT_TRUE(broker_joins(3, Runs::kKafka));
}

TEST_F(OwnState, OfLinksRaisesALoneNodeAndFallsBackToWhatIsLeft) {
  ASSERT_TRUE(controller_joins(100, Runs::kThis));
  start_broker(100);
  ASSERT_EQ(create_table("t"), "");
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_EQ(own_level(), 3);
  EXPECT_FALSE(broker_joins(2, Runs::kThirdRelease));
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_EQ(own_level(), 0);
}

TEST_F(OwnState, OfLinksFromAnEarlierReleaseWaitsForTheCommand) {
  start_broker(1);
  ASSERT_TRUE(broker_joins(2, Runs::kThirdRelease));
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_NE(update(3, 1), "");
  ASSERT_TRUE(broker_joins(2, Runs::kThis));
  delete_mirrored({"t"});
  EXPECT_EQ(own_level(), 1);
  EXPECT_EQ(update(3, 1), "");
  EXPECT_EQ(own_level(), 3);
}

TEST_F(OwnState, OfDeletedTopicsDoesNotStandInTheWayOfADowngrade) {
  constexpr std::int8_t kType = config::kDeletionResourceType;
  start_broker(1);
  ASSERT_TRUE(set_link("a:9092"));
  append({{.record = wire::ConfigRecord{
               .resource_type = kType, .resource_name = "t", .name = "id", .value = "1;"}}});
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_EQ(update(0, 2), "");
  EXPECT_TRUE(controller_.image().configs(metadata::ResourceType{kType}, "t").empty());
}

TEST_F(OwnState, OfLinksStaysAtALevelThatWasLowered) {
  start_broker(1);
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_EQ(update(2, 2), "");
  ASSERT_TRUE(set_link("b:9092"));
  EXPECT_EQ(own_level(), 2);
}

TEST_F(OwnState, OfAMirrorIsNotDeletedByAnyDowngrade) {
  start_broker(1);
  create("copy", 1);
  append({{.record = wire::ConfigRecord{
               .resource_type = std::to_underlying(metadata::ResourceType::kTopic),
               .resource_name = "copy",
               .name = "moldau.link.state",
               .value = "mirror"}}});
  EXPECT_TRUE(update(0, 3).contains("keeps the topic copy read-only"));
  EXPECT_EQ(records_, 0U);
}

}  // namespace
}  // namespace moldau::controller
