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

TEST(TieredLog, CopiesASlowLogWithTwoWritesEachTime) {
  World world;
  world.config.segment_bytes = 200'000;
  world.config.local_retention_bytes = -1;
  Replica replica(world);
  ASSERT_TRUE(replica.visit());
  world.simulation.run_for(20min);
  ASSERT_TRUE(replica.visit());  // The sweep of a new leader.
  std::size_t writes = 0;
  std::size_t reads = 0;
  world.bucket.choose_fault = [&](const auto&, sim::BucketCall call, const auto&) {
    if (call != sim::BucketCall::kRemove) ++(call < sim::BucketCall::kRemove ? writes : reads);
    return sim::BucketFault::kNone;
  };
  constexpr std::size_t kCopies = tier::kMergedSegments * tier::kMergedSegments;
  for (std::size_t i = 0; i < kCopies; ++i) {
    replica.fill(1);
    for (int look = 0; look < 2; ++look) {
      ASSERT_TRUE(replica.visit());
      world.simulation.run_for(121s);
    }
  }
  // The index of the first copy is an object.
  EXPECT_EQ(writes, (2 * kCopies) + 1);
  EXPECT_EQ(reads, (2 * kCopies) + 1);
  EXPECT_EQ(world.keys(".log").size(), 1U);
  world.simulation.run_for(5min);
  ASSERT_TRUE(replica.visit());
  EXPECT_TRUE(world.manifest().garbage.empty());
  EXPECT_TRUE(world.keys(".idx").empty());
}

TEST(TieredLog, CommitsAnUploadThatNewSettingsAllow) {
  for (const bool allowed : {true, false}) {
    World world;
    Replica replica(world);
    replica.fill(25);
    world.bucket.changed = [&](const std::string& key) {
      if (!key.ends_with(".log")) return;
      world.config.remote_copy_disabled = !allowed;
      replica.tiered().reconfigure(replica.facts());
    };
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(world.manifest().end, Offset(allowed ? 25 : 0));
    EXPECT_EQ(replica.local_start(), Offset(0));  // The new settings may keep more.
  }
}

// Guards: tier
TEST(TieredLog, KeepsAnInheritedOrphanUntilTheLogStartPassesIt) {
  World world;
  Replica replica(world);
  replica.fill(3);
  ASSERT_TRUE(replica.sync());
  World other;
  Replica lost(other);
  lost.fill(5);
  ASSERT_TRUE(lost.sync());
  const std::string home = tier::partition_prefix("lost", kId);
  const std::string orphan = tier::object_key(home, {.nonce = 7}, ".log");
  world.bucket.objects()[orphan] = other.bucket.objects().at(other.keys(".log").at(0));
  world.bucket.objects()[tier::manifest_key(home)].bytes =
      tier::encode(tier::Manifest{.state = tier::State::kTakenOver});
  ASSERT_TRUE(replica.run(replica.tier().archive(kId, {}).note_inheritance(home)));
  replica.fill(5);
  for (const Offset start : {Offset(4), Offset(5)}) {
    ASSERT_TRUE(replica.run(replica.log().delete_records_to(start)));
    world.simulation.run_for(20min);
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(world.bucket.objects().contains(orphan), start == Offset(4));
  }
}

}  // namespace
}  // namespace moldau::tiering::testing
