// moldau.version keeps out Apache Kafka, which would ignore a hold or a queue's order.
#include "controller/internal/replicated_fixture.h"
#include "metadata/moldau_version.h"

namespace moldau::controller {
namespace {

using metadata::ResourceType;

struct Setting {
  ResourceType type;
  const char* key;
  const char* value;
};

class HoldsAndWaits : public ReplicatedTest, public testing::WithParamInterface<Setting> {
 protected:
  // Returns the error's message. The topic and the group are both named "t".
  std::string put(ResourceType type, const std::string& key, std::optional<std::string> value) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = std::to_underlying(type);
    resource.resource_name = "t";
    const auto operation = static_cast<std::int8_t>(!value);
    resource.configs.push_back(
        {.name = key, .config_operation = operation, .value = std::move(value)});
    return serve(request).responses.at(0).error_message.value_or("");
  }
  std::string set() { return put(GetParam().type, GetParam().key, GetParam().value); }
  std::string unset() { return put(GetParam().type, GetParam().key, std::nullopt); }
  std::string downgrade(std::int16_t to, bool unsafe) {
    wire::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = std::string(metadata::kMoldauVersionFeature);
    update.max_version_level = to;
    update.upgrade_type = unsafe ? 3 : 2;
    return serve(request).error_message.value_or("");
  }
  ErrorCode register_kafka() {
    auto request = registration(6);
    std::erase_if(request.features, [](const auto& feature) {
      return feature.name == metadata::kMoldauVersionFeature;
    });
    return serve(request).error_code;
  }
  int level() { return controller_.image().feature_level(metadata::kMoldauVersionFeature); }
};

TEST_P(HoldsAndWaits, OnlyACommandLowersTheLevelAndOnlyWithoutTheSetting) {
  ASSERT_EQ(set(), "");
  EXPECT_EQ(level(), 9);
  EXPECT_EQ(register_kafka(), ErrorCode::kUnsupportedVersion);
  EXPECT_TRUE(downgrade(0, true).contains(
      std::string("would ignore ") + GetParam().key +
      (GetParam().type == ResourceType::kTopic ? " of topic t." : " of group t.")));
  ASSERT_EQ(unset(), "");
  EXPECT_EQ(level(), 9);
  EXPECT_EQ(downgrade(0, false), "");
  EXPECT_EQ(register_kafka(), ErrorCode::kNone);
}

TEST_P(HoldsAndWaits, TheSettingIsRefusedBesideKafka) {
  ASSERT_EQ(register_kafka(), ErrorCode::kNone);
  EXPECT_TRUE(set().contains("needs moldau.version 9. Node 6 runs Apache Kafka"));
  EXPECT_EQ(level(), 0);
  EXPECT_EQ(put(ResourceType::kTopic, "retention.ms", "1000"), "");
  EXPECT_EQ(put(ResourceType::kGroup, "share.auto.offset.reset", "earliest"), "");
}

TEST_P(HoldsAndWaits, TheLevelDoesNotMakeAnUncheckedMinimumOfRacksCount) {
  const auto of_brokers = std::to_underlying(ResourceType::kBroker);
  append({{.record = wire::ConfigRecord{of_brokers, "", "moldau.min.insync.racks", "2", {}},
           .version = 0}});
  EXPECT_TRUE(set().contains("stored for broker all would begin to count"));
  EXPECT_EQ(level(), 0);
}

INSTANTIATE_TEST_SUITE_P(
    Each, HoldsAndWaits,
    testing::Values(Setting{ResourceType::kTopic, "moldau.retention.min.ms", "1000"},
                    Setting{ResourceType::kGroup, "moldau.share.order", "key"}));

}  // namespace
}  // namespace moldau::controller
