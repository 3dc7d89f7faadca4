// Which faults a world has, that they come and go, and that nothing of them is left at the end.
#include "sim/scenario/fault_plan.h"

#include <cstdlib>
#include <map>
#include <vector>

#include <gtest/gtest.h>

#include "rt/net.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

struct FaultyWorld {
  explicit FaultyWorld(std::uint64_t seed, std::vector<Fault> among = all_faults())
      : world({.seed = seed}),
        server(world.add_node({.name = "server"})),
        client(world.add_node({.name = "client"})),
        plan(world, {&server}, {&client}, base::Rng(seed), among) {}

  // Of the server, before the world's own time.
  [[nodiscard]] std::int64_t clock_error_ms() const {
    return server.wall_now().value() - world.now().since_start / 1ms;
  }
  // How long it takes to hear that nobody listens.
  [[nodiscard]] base::Duration round_trip() {
    const base::Instant before = world.now();
    const auto refused =
        run_task(world, client.loop(0), client.loop(0).net().connect({"server", 1}, 1min, {}));
    EXPECT_EQ(refused.error().code, rt::IoErrorCode::kRefused);
    return world.now() - before;
  }

  Simulation world;
  Node& server;
  Node& client;
  FaultPlan plan;
};

TEST(FaultPlan, EachFaultIsInSomeWorldsAndMissingInOthers) {
  constexpr std::uint64_t kSeeds = 100;
  std::map<Fault, std::uint64_t> worlds;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const FaultyWorld faulty(seed);
    for (const Fault fault : faulty.plan.faults()) ++worlds[fault];
  }
  EXPECT_EQ(worlds.size(), kFaults);
  for (const auto& [fault, count] : worlds) EXPECT_LT(count, kSeeds) << to_string(fault);
}

TEST(FaultPlan, AScenarioIsSparedWhatItCannotBear) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const FaultyWorld faulty(seed, {Fault::kPause, Fault::kClog});
    for (const Fault fault : faulty.plan.faults()) {
      EXPECT_TRUE(fault == Fault::kPause || fault == Fault::kClog);
    }
  }
}

TEST(FaultPlan, FaultsComeAndGo) {
  int came = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    FaultyWorld faulty(seed, {Fault::kReadErrors});
    if (faulty.plan.faults().empty()) continue;
    const auto sick = [&] { return faulty.server.disk_faults().read_errors > 0; };
    faulty.world.run_for(1h);
    EXPECT_FALSE(sick());  // Not before it begins.
    faulty.plan.begin();
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(faulty.world.run_until(sick, 2s));
      ASSERT_TRUE(faulty.world.run_until([&] { return !sick(); }, 2s));
      ++came;
    }
    EXPECT_GE(faulty.world.marks().at("read errors"), 3U);
  }
  EXPECT_GT(came, 0);
}

TEST(FaultPlan, AfterTheEndAllIsWell) {
  Simulation::Marks marks;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    FaultyWorld faulty(seed);
    const std::int64_t clock_error_ms = faulty.clock_error_ms();
    faulty.plan.begin();
    faulty.world.run_for(10s + base::Duration(1ms) * static_cast<std::int64_t>(seed * 37));
    faulty.plan.end();
    EXPECT_TRUE(faulty.world.run_until_idle(1min));  // Nothing is to come any more.
    EXPECT_EQ(faulty.server.disk_faults(), DiskFaults{});
    EXPECT_EQ(faulty.server.disk_options().capacity_bytes, std::nullopt);
    EXPECT_EQ(faulty.client.receive_lag(), base::Duration(0));
    EXPECT_LE(std::abs(faulty.clock_error_ms() - clock_error_ms), 1);
    EXPECT_LT(faulty.round_trip(), 100ms);
    for (const auto& [name, count] : faulty.world.marks()) marks[name] += count;
  }
  EXPECT_EQ(marks.size(), kFaults);
}

}  // namespace
}  // namespace moldau::sim
