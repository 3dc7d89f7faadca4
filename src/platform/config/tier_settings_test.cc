#include "config/tier_settings.h"

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

const Values kTierOn = {{"remote.log.storage.system.enable", "true"}};

std::string tiering_verdict(Values overrides, const Values& before = {}) {
  overrides.try_emplace("remote.storage.enable", "true");
  const auto valid = check_topic({.file = kTierOn}, overrides, before);
  return valid ? "ok" : valid.error();
}

TEST(TierSettings, AreOffForAPlugInOfKafka) {
  EXPECT_FALSE(resolve_tier({}).enabled);
  Layers layers{.file = kTierOn};
  EXPECT_TRUE(resolve_tier(layers).enabled);
  layers.file["remote.log.storage.manager.class.name"] = "io.aiven.Manager";
  EXPECT_FALSE(resolve_tier(layers).enabled);
  layers.file["moldau.tier.url"] = "file:///tier";
  EXPECT_TRUE(resolve_tier(layers).enabled);
}

TEST(TierSettings, RefuseWhatCannotWork) {
  EXPECT_EQ(tiering_verdict({{"local.retention.ms", "5"}, {"remote.copy.lag.ms", "5"}}), "ok");
  EXPECT_EQ(tiering_verdict({{"local.retention.bytes", "9"}, {"retention.bytes", "8"}}),
            "Invalid value 9 for configuration local.retention.bytes: Value must not be more than "
            "retention.bytes property value: 8");
  EXPECT_TRUE(tiering_verdict({{"local.retention.ms", "-1"}}).contains("must not be -1"));
  EXPECT_TRUE(tiering_verdict({{"local.retention.ms", "5"}, {"remote.copy.lag.ms", "6"}})
                  .contains("must not exceed local.retention.ms"));
  EXPECT_TRUE(tiering_verdict({{"local.retention.ms", "5"}, {"remote.log.copy.disable", "true"}})
                  .contains("must be -2"));
  EXPECT_EQ(tiering_verdict({{"cleanup.policy", "compact"}}), "ok");
  EXPECT_TRUE(tiering_verdict({{"cleanup.policy", "compact"}, {"local.retention.ms", "5"}})
                  .contains("whole log"));
  const Values tiered = {{"remote.storage.enable", " TRUE"}};
  EXPECT_TRUE(tiering_verdict({{"cleanup.policy", "compact"}}, tiered).contains("cannot become"));
  EXPECT_TRUE(tiering_verdict({{"remote.storage.enable", "false"}}, tiered).contains("invalid"));
}

TEST(TierSettings, KeepATopicTieredWhoseSettingCannotBeRead) {
  EXPECT_TRUE(is_tiered("t", resolve_topic({}, {{"remote.storage.enable", "tru"}}), false));
  const TopicConfig compacted = resolve_topic({}, {{"cleanup.policy", "compact"}});
  EXPECT_TRUE(is_tiered("_schemas", compacted, true));
  EXPECT_FALSE(is_tiered("_schemas", compacted, false));
  EXPECT_FALSE(is_tiered("t", compacted, true));
}

}  // namespace
}  // namespace moldau::config
