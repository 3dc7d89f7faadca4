// What a clean stop costs, and that it leaves all that the next start relies on.
#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

// Each file of each log was synced by itself, one after the other: a node that had written to
// thousands of partitions took minutes to stop.
TEST(CleanStop, OfManyLogsTakesAFewTripsToTheDisk) {
  constexpr int kLogs = 400;
  World world(1);
  world.start();
  world.simulation.run_for(2s);  // The journal gets ready.
  for (int i = 0; i < kLogs; ++i) {
    Log* log = world.open("t", i);
    ASSERT_TRUE(world.append(*log, {}).has_value());
    ASSERT_TRUE(world.durable(*log, i).has_value());
  }
  world.node->disk_options().sync = {.low = 10ms, .high = 10ms};
  const base::Instant before = world.simulation.now();
  ASSERT_TRUE(world.stop().has_value());
  EXPECT_LT(world.simulation.now() - before, 600ms);
  world.crash(sim::CrashKind::kPower);
  world.start();
  for (int i = 0; i < kLogs; ++i) {
    const Log* log = world.open("t", i);
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(1));
    ASSERT_EQ(log->latest_epoch(), LeaderEpoch(0));
  }
}

TEST(CleanStop, OfALogThatWasOnlyReadSyncsNothing) {
  World world(2);
  world.start();
  fill(world, *world.open("t"), 3);
  ASSERT_TRUE(world.stop().has_value());
  world.start();
  Log* log = world.open("t");
  EXPECT_EQ(world.read_all(*log).size(), 3U);
  world.node->disk_faults().error_path = "/t-0";
  world.node->disk_faults().sync_errors = 1'000'000;
  EXPECT_TRUE(world.stop().has_value());
}

}  // namespace
}  // namespace moldau::storage
