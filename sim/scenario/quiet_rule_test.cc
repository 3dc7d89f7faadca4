// Each part of the quiet rule can fail, and a healthy cluster keeps it.
#include "sim/scenario/quiet_rule.h"

#include <gtest/gtest.h>

#include "sim/scenario/regions.h"

namespace moldau::sim {
namespace {

std::string quiet_verdict(Regions& regions) {
  return broken_quiet_rule(regions.nodes(0), regions.client_options(0).bootstrap);
}

std::string quiet_verdict_with(const char* key, const char* value) {
  Regions regions({.seed = 1}, {1, 0, 0}, [=](config::Properties& properties, const std::string&) {
    properties.set(key, value);
  });
  EXPECT_TRUE(regions.heal());
  return quiet_verdict(regions);
}

TEST(QuietRule, HoldsInAHealthyCluster) {
  EXPECT_EQ(quiet_verdict_with("log.retention.check.interval.ms", "300000"), "");
  EXPECT_EQ(quiet_verdict_with("log.retention.check.interval.ms", "500"), "");
}

TEST(QuietRule, FindsRecordsThatDoNotExpire) {
  const std::string verdict = quiet_verdict_with("log.message.timestamp.type", "LogAppendTime");
  EXPECT_TRUE(verdict.contains("retention leaves an old record")) << verdict;
}

TEST(QuietRule, FindsARefusedClient) {
  const std::string verdict = quiet_verdict_with("message.max.bytes", "20");
  EXPECT_TRUE(verdict.contains("a producer is refused")) << verdict;
}

TEST(QuietRule, FindsAReplicaOutsideTheIsr) {
  Regions regions({.seed = 1}, {3, 0, 0});
  ASSERT_TRUE(regions.heal() && regions.create_topic(0, "orders", 3, {}));
  for (const Node* leader : regions.machines(0)) {
    regions.world().refuse(*regions.machines(0).back(), *leader, kServerPort, true);
  }
  regions.start_writer(0, "orders");
  ASSERT_TRUE(regions.run_for(std::chrono::seconds(5)) && regions.stop_writers());
  const std::string verdict = quiet_verdict(regions);
  EXPECT_TRUE(verdict.contains(" and ISR ")) << verdict;
}

TEST(QuietRule, LeavesThreeTenthsOfADiskFree) {
  Regions regions({.seed = 1}, {1, 0, 0});
  ASSERT_TRUE(regions.heal() && regions.run_for(std::chrono::seconds(1)));
  tighten_disk(regions.process(0, 0));
  Node& machine = regions.process(0, 0).machine();
  const auto space = run_task(regions.world(), machine.loop(0), machine.disk().space("/data"));
  ASSERT_TRUE(space.has_value());
  EXPECT_EQ(10 * space->free_bytes, 3 * space->total_bytes);
}

}  // namespace
}  // namespace moldau::sim
