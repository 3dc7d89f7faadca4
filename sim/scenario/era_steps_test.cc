// When a cluster leaves a step of its era in the store.
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "client/tier_admin.h"
#include "metadata/era_of.h"
#include "sim/scenario/era_load.h"
#include "sim/scenario/era_operator.h"
#include "sim/scenario/era_world.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Guards: one-owner
TEST(EraSteps, EachChangeOfARetentionBringsOne) {
  EraWorld world({.seed = 1, .nodes = 1, .on_log = {}});
  EraOperator person(world);
  EraSite& site = world.add_twin(1);
  site.history.owns_store = true;
  ASSERT_TRUE(world.start(site) && world.run_for(10s));
  client::NewTopic topic{.name = base::TopicName("orders"), .partitions = 1};
  topic.configs = {{"remote.storage.enable", "true"}};
  ASSERT_TRUE(person.create_topic(site, topic) && world.run_for(10s));
  const auto step = [&world] { return world.stored_era().value_or(config::Era()).step; };
  // The backups bring a step only every few seconds.
  for (int size = 1'000'000; size < 1'000'016; ++size) {
    const auto before = step();
    const char* key = size < 1'000'008 ? "retention.bytes" : "moldau.retention.min.ms";
    ASSERT_TRUE(person.set(site, "orders", {{.name = key, .value = std::to_string(size)}}));
    ASSERT_TRUE(world.run_for(300ms));
    EXPECT_GT(step(), before);
  }
}

struct IdleEra : ::testing::Test {
  void SetUp() override {
    site.history.owns_store = true;
    ASSERT_TRUE(world.start(site) && world.run_for(2s));
    client::NewTopic topic{.name = base::TopicName("orders"), .partitions = 1};
    topic.configs = {{"remote.storage.enable", "true"}};
    ASSERT_TRUE(person.create_topic(site, topic) && load.transact(site, nullptr));
    ASSERT_TRUE(world.run_for(1min));
  }

  EraWorld world{{.seed = 1, .nodes = 1, .on_log = {}}};
  EraOperator person{world};
  EraLoad load{world, person};
  EraSite& site = world.add_twin(1);
};

TEST_F(IdleEra, WritesNothingAndItsBackupStaysCurrent) {
  std::string written;
  world.store().changed = [&written](const std::string& key) { written += key + " "; };
  EXPECT_TRUE(world.run_for(2min));
  EXPECT_EQ(written, "");
  EXPECT_EQ(alarms_of(person.run(site, client::tier_request(wire::TierCommand::kStatus))), "");
  EXPECT_TRUE(load.transact(site, nullptr) && world.run_for(5s));
  EXPECT_TRUE(written.contains("/backups/")) << written;
  world.store().changed = [](const std::string&) {};
}

// Guards: one-owner
TEST_F(IdleEra, KeepsItsStoreWhenASnapshotStartsElsewhere) {
  EraSite& copy = world.add_twin(1);
  copy.restore(site.back_up());
  ASSERT_TRUE(world.start(copy) && world.run_for(30s));
  EXPECT_TRUE(metadata::era_of(*copy.image()).value_or(config::Era()).is_copy);
  EXPECT_TRUE(person.make_safe(site));
}

// Regression: the copy's wait for its original ran out during the outage (seed 30142 of `eras`).
// Guards: one-owner
TEST_F(IdleEra, KeepsItsStoreWhenThatFailsWhileASnapshotWaits) {
  EraSite& copy = world.add_twin(1);
  copy.restore(site.back_up());
  site.crash(CrashKind::kProcess);
  ASSERT_TRUE(world.start(copy) && world.run_for(2s));
  world.store_is_away = true;
  ASSERT_TRUE(world.start(site) && world.run_for(30s));
  world.store_is_away = false;
  ASSERT_TRUE(world.run_for(30s));
  EXPECT_TRUE(metadata::era_of(*copy.image()).value_or(config::Era()).is_copy);
  EXPECT_TRUE(person.make_safe(site));
}

}  // namespace
}  // namespace moldau::sim
