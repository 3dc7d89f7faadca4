// What a settings file may say of groups of the consumer protocol.
#include <gtest/gtest.h>

#include "config/broker_config.h"

namespace moldau::config {
namespace {

LoadedConfig load_consumer_setting(const std::string& key, const std::string& value) {
  Properties properties = default_properties("data");
  properties.set(key, value);
  return load(properties);
}

TEST(ConsumerGroupSettings, AValueOutsideItsBoundsNamesTheBound) {
  const auto loaded = load_consumer_setting("group.consumer.session.timeout.ms", "10000");
  ASSERT_EQ(loaded.problems.size(), 1U);
  EXPECT_EQ(loaded.problems[0].message,
            "group.consumer.session.timeout.ms (10000) must be greater than or equal to "
            "group.consumer.min.session.timeout.ms (45000)");
}

TEST(ConsumerGroupSettings, AssignorsAreTheBuiltInOnesByEitherName) {
  const auto assignors = [](const std::string& value) {
    return load_consumer_setting("group.consumer.assignors", value)
        .config.consumer_groups.assignors;
  };
  using Names = std::vector<std::string>;
  EXPECT_EQ(assignors("org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform"),
            (Names{"range", "uniform"}));
  EXPECT_EQ(assignors("com.example.Mine,range"), Names{"range"});
  EXPECT_EQ(assignors("com.example.Mine"), (Names{"uniform", "range"}));
}

TEST(ConsumerGroupSettings, TheProtocolAndEachMigrationCanBeTurnedOff) {
  const auto upgrade = load_consumer_setting("group.consumer.migration.policy", "Upgrade");
  EXPECT_TRUE(upgrade.config.consumer_groups.enabled);
  EXPECT_TRUE(upgrade.config.consumer_groups.upgrades);
  EXPECT_FALSE(upgrade.config.consumer_groups.downgrades);
  const auto classic = load_consumer_setting("group.coordinator.rebalance.protocols", "classic");
  EXPECT_FALSE(classic.config.consumer_groups.enabled);
}

}  // namespace
}  // namespace moldau::config
