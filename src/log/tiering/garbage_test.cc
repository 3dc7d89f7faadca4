// When the objects go that a manifest has given up.
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

TEST(TieredLog, DeletesGarbageThatAClockAheadHasDated) {
  World world;
  Replica replica(world);
  sim::Node& machine = *world.simulation.nodes().back();
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  machine.shift_wall_clock(std::chrono::days(400));
  ASSERT_TRUE(replica.run(replica.log().delete_records_to(Offset(55))));
  ASSERT_TRUE(replica.visit());
  machine.shift_wall_clock(-std::chrono::days(400));
  ASSERT_TRUE(replica.visit());
  ASSERT_FALSE(world.keys(".log").empty());  // A reader may still use them.
  world.simulation.run_for(2s);
  ASSERT_TRUE(replica.visit());
  EXPECT_TRUE(world.keys(".log").empty());
}

}  // namespace
}  // namespace moldau::tiering::testing
