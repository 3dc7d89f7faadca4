// When a cluster leaves a step of its era in the store.
#include <chrono>
#include <string>

#include <gtest/gtest.h>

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
  // The timer and the backups bring a step only every few seconds.
  for (int size = 1'000'000; size < 1'000'008; ++size) {
    const auto before = step();
    ASSERT_TRUE(
        person.set(site, "orders", {{.name = "retention.bytes", .value = std::to_string(size)}}));
    ASSERT_TRUE(world.run_for(300ms));
    EXPECT_GT(step(), before);
  }
}

}  // namespace
}  // namespace moldau::sim
