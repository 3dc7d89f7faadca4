#include "config/lineage_settings.h"
#include "controller/internal/controller_fixture.h"
#include "metadata/era_of.h"
#include "metadata/moldau_version.h"
#include "wire/membership_tags.h"
#include "wire/tag_content.h"

namespace moldau::controller {
namespace {

// The controller is node 100.
class OwnState : public ControllerTest {
 protected:
  explicit OwnState(Settings with = settings(), std::int16_t metadata_version = 30)
      : ControllerTest(std::move(with),
                       {.metadata_version = metadata::metadata_version_of(metadata_version)}) {}

  // 0.21.0 registers as this release does.
  enum class Runs : std::uint8_t { kThis, kOldRelease, kFirstRelease, kKafka };

  wire::BrokerRegistrationRequest node(int id, Runs runs) {
    auto request = registration(id, ++processes_);
    if (runs == Runs::kThis) return request;
    std::erase_if(request.features, [runs](const auto& feature) {
      return feature.name == metadata::kMoldauVersionFeature ||
             (runs == Runs::kFirstRelease && feature.name == metadata::kShareFeature);
    });
    for (auto& feature : request.features) {
      if (feature.name == metadata::kMetadataVersionFeature) feature.max_supported_version = 30;
    }
    if (runs == Runs::kOldRelease) {
      request.features.push_back({.name = "moldau.version", .max_supported_version = 8});
    }
    return request;
  }
  // As an old release has left them in the metadata.
  template <class Registration>
  void store_registration(Registration record, int id, Runs runs) {
    for (const auto& feature : node(id, runs).features) {
      record.features.push_back({.name = feature.name,
                                 .min_supported_version = feature.min_supported_version,
                                 .max_supported_version = feature.max_supported_version});
    }
    const std::int16_t version =
        metadata::record_version(record, *controller_.image().metadata_version());
    append({{.record = std::move(record), .version = version}});
  }
  void store_broker(int id, Runs runs, bool fenced) {
    epochs_[id] = BrokerEpoch(next_.value());
    store_registration(
        wire::RegisterBrokerRecord{
            .broker_id = BrokerId(id), .broker_epoch = epochs_[id], .fenced = fenced},
        id, runs);
  }
  void store_level(std::int16_t level) {
    append(
        {{.record = wire::FeatureLevelRecord{.name = "moldau.version", .feature_level = level}}});
  }
  void store_setting(std::int8_t type, const std::string& name, const std::string& key,
                     const std::string& value) {
    append({{.record = wire::ConfigRecord{type, name, key, value, {}}}});
  }
  void restart_controller() {
    controller_.deactivate();
    activate();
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

  std::uint64_t processes_ = 1;
};

TEST_F(OwnState, RaisesTheLevelAndKeepsKafkaOutUntilADowngrade) {
  start_broker(1);
  start_broker(2);
  run_upkeep();
  EXPECT_EQ(own_level(), 0);
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_EQ(own_level(), 9);
  ASSERT_TRUE(set_link(std::nullopt));
  EXPECT_FALSE(broker_joins(3, Runs::kKafka));
  EXPECT_FALSE(controller_joins(3, Runs::kKafka));
  ASSERT_EQ(update(0, 2), "");
  run_upkeep();
  EXPECT_TRUE(broker_joins(3, Runs::kKafka));
  EXPECT_TRUE(controller_joins(3, Runs::kKafka));
}

TEST_F(OwnState, OfSchemasOrLinksRaisesALoneNode) {
  start_broker(100);
  ASSERT_EQ(create_checked("a"), "");
  EXPECT_EQ(own_level(), 9);
  ASSERT_EQ(update(0, 3), "");
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_EQ(own_level(), 9);
}

TEST_F(OwnState, HasNoLevelBetween0And9) {
  for (std::int16_t level = 1; level <= 8; ++level) {
    EXPECT_TRUE(update(level, 1).contains("moldau.version is 0 or 9")) << level;
  }
  ASSERT_EQ(update(9, 1), "");
  EXPECT_TRUE(update(8, 3).contains("moldau.version is 0 or 9"));
  EXPECT_EQ(own_level(), 9);
}

TEST_F(OwnState, AnOldReleaseCannotRegister) {
  for (const Runs runs : {Runs::kOldRelease, Runs::kFirstRelease}) {
    const auto response = serve(node(2, runs));
    EXPECT_EQ(response.error_code, ErrorCode::kUnsupportedVersion);
    EXPECT_TRUE(wire::tag_content(response.unknown_tags, wire::kRefusalReasonTag)
                    .text()
                    .contains("node 2 runs a release before 0.21.0"));
    EXPECT_FALSE(controller_joins(2, runs));
  }
  EXPECT_TRUE(broker_joins(2, Runs::kKafka));
  EXPECT_TRUE(broker_joins(3, Runs::kThis));
}

TEST_F(OwnState, AnOldBrokerThatStillRunsKeepsNoSession) {
  store_broker(2, Runs::kOldRelease, false);
  restart_controller();
  for (int second = 0; second < 10; ++second) {
    now_ = now_ + seconds(1);
    EXPECT_EQ(beat(2).error_code, ErrorCode::kUnsupportedVersion);
    run_upkeep();
  }
  EXPECT_TRUE(controller_.image().broker(BrokerId(2))->fenced);
}

TEST_F(OwnState, AStoredLevelRisesOverNodesThatAreGoneForGood) {
  store_broker(1, Runs::kOldRelease, false);
  store_broker(2, Runs::kFirstRelease, true);
  store_registration(wire::RegisterControllerRecord{.controller_id = BrokerId(101)}, 101,
                     Runs::kOldRelease);
  controller_.set_voters({BrokerId(100), BrokerId(101), BrokerId(102)}, 1);
  store_level(3);
  restart_controller();
  EXPECT_TRUE(controller_.tick(context()).note.contains("cannot raise moldau.version from 3"));
  EXPECT_EQ(own_level(), 3) << "broker 1 may still run";
  now_ = now_ + seconds(10);
  run_upkeep();
  EXPECT_EQ(own_level(), 9);
  for (std::int16_t level = 1; level <= 8; ++level) {
    store_level(level);
    run_upkeep();
    EXPECT_EQ(own_level(), 9) << level;
  }
}

TEST_F(OwnState, OfLinksThatIsStoredAtLevel0RaisesIt) {
  store_registration(wire::RegisterControllerRecord{.controller_id = BrokerId(100),
                                                    .features = {{.name = "moldau.upgraded",
                                                                  .max_supported_version = 1}}},
                     100, Runs::kOldRelease);
  store_setting(config::kLinkResourceType, "west", "source", "a:9092");
  run_upkeep();
  EXPECT_EQ(own_level(), 9);
}

TEST_F(OwnState, AStoredLevelWaitsForWhatWouldChangeItsMeaning) {
  store_level(4);
  store_setting(4, "", "moldau.min.insync.racks", "2");
  EXPECT_TRUE(controller_.tick(context()).note.contains("broker all would begin to count"));
  store_setting(4, "", "log.retention.ms", "1000");
  EXPECT_EQ(controller_.tick(context()).note, "") << "it is logged once";
  store_setting(4, "", "moldau.min.insync.racks", "1");
  store_setting(2, "theirs", "remote.storage.enable", "true");
  EXPECT_TRUE(controller_.tick(context()).note.contains("Apache Kafka's tiered storage"));
  store_level(5);
  run_upkeep();
  EXPECT_EQ(own_level(), 9) << "from level 5 on the tiered topic is ours";
}

class OldMetadataVersion : public OwnState {
 protected:
  OldMetadataVersion() : OwnState(settings(), 14) {}
};

TEST_F(OldMetadataVersion, TakesANewLinkOnlyIfNoVoterCanBeKafka) {
  controller_.set_voters({BrokerId(100), BrokerId(101)}, 0);
  EXPECT_FALSE(set_link("a:9092"));
  store_setting(config::kLinkResourceType, "west", "source", "a:9092");
  EXPECT_TRUE(set_link("b:9092")) << "a stored link goes on";
  run_upkeep();
  EXPECT_EQ(own_level(), 0);
  ASSERT_TRUE(set_link(std::nullopt));
  ASSERT_EQ(update(9, 1), "");
  EXPECT_TRUE(set_link("a:9092"));
  ASSERT_EQ(update(0, 3), "");
  controller_.set_voters({BrokerId(100)}, 0);
  EXPECT_TRUE(set_link("a:9092"));
  EXPECT_EQ(own_level(), 9);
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

TEST_F(OwnTier, KeepsKafkaOut) {
  start_broker(1);
  ASSERT_EQ(create_tiered("a"), "");
  EXPECT_EQ(own_level(), 9);
  EXPECT_FALSE(broker_joins(2, Runs::kKafka));
  EXPECT_TRUE(update(0, 3).contains("The topic a is tiered"));
  ASSERT_EQ(set_store("one"), "");
  EXPECT_TRUE(set_store("two").contains("has a store already"));
  delete_named("a");
  EXPECT_TRUE(update(0, 3).contains("moldau.tier.id"));
  ASSERT_EQ(set_store(std::nullopt), "");
  ASSERT_EQ(update(0, 3), "");
  ASSERT_TRUE(broker_joins(2, Runs::kKafka));
  EXPECT_TRUE(create_tiered("a").contains("needs moldau.version 9"));
  EXPECT_TRUE(set_store("one").contains("needs moldau.version 9"));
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
  EXPECT_EQ(change(first.to_string(), first), ErrorCode::kNone);
  EXPECT_EQ(metadata::era_of(controller_.image()), first);

  ASSERT_EQ(change(first.to_string(), copy), ErrorCode::kNone);
  EXPECT_EQ(controller_.image().topic("a")->partitions.find(base::PartitionIndex(0))->leader_epoch,
            copy.first_epoch);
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
  for (const std::string& error : {create_tiered("ours"), set_store("one"), update(9, 1)}) {
    EXPECT_TRUE(error.contains("theirs is in Apache Kafka's tiered storage")) << error;
  }
  EXPECT_EQ(own_level(), 0);
}

TEST_F(OwnState, IsRefusedBesideKafka) {
  start_broker(1);
  ASSERT_TRUE(broker_joins(2, Runs::kKafka));
  EXPECT_TRUE(create_table("t").contains("Node 2 runs Apache Kafka"));
  EXPECT_FALSE(set_link("a:9092"));
  EXPECT_TRUE(update(9, 1).contains("Broker 2 does not support"));
}

TEST_F(OwnState, OfALoneNodeRaisesTheLevelWithTheSecond) {
  ASSERT_TRUE(controller_joins(100, Runs::kThis));
  start_broker(100);
  ASSERT_EQ(create_table("t"), "");
  EXPECT_FALSE(broker_joins(2, Runs::kKafka));
  run_upkeep();
  EXPECT_EQ(own_level(), 0);
  start_broker(2);
  EXPECT_EQ(own_level(), 9);
}

TEST_F(OwnState, IsListedByASafeDowngradeAndDeletedByAnUnsafeOne) {
  start_broker(1);
  start_broker(2);
  ASSERT_EQ(create_table("t"), "");
  ASSERT_TRUE(set_link("a:9092"));
  EXPECT_TRUE(update(0, 2).ends_with("deletes: moldau.lookup of topic t; the link west."));
  EXPECT_EQ(own_level(), 9);
  EXPECT_EQ(update(0, 3), "");
  EXPECT_EQ(own_level(), 0);
  EXPECT_EQ(controller_.image().configs(metadata::ResourceType::kTopic, "t").size(), 1U);
  EXPECT_TRUE(broker_joins(3, Runs::kKafka));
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
