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

TEST(TieredLog, KeepsAnObjectThatTheManifestHasInUseAndAsGarbage) {
  World world;
  Replica replica(world);
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  const auto before = world.keys(".log");
  const Archive archive = replica.tier().archive(kId, {});
  Stored stored = replica.run(archive.load()).value();
  stored.manifest.garbage.push_back({.id = stored.manifest.segments.front().id});
  ASSERT_TRUE(replica.run(archive.commit(stored)));
  world.simulation.run_for(5min);
  EXPECT_FALSE(replica.visit());
  EXPECT_EQ(world.keys(".log"), before);
}

}  // namespace
}  // namespace moldau::tiering::testing
