// Which records only an orphan has, and what is set aside of them.
#include "tiering/orphans.h"

#include "tiering/replica_test.h"
#include "tiering/rescue.h"

namespace moldau::tiering::testing {
namespace {

void rescue_orphans(Replica& replica, const tier::Manifest& manifest) {
  const Archive archive = replica.tier().archive(kId, {});
  OrphanRescue rescue({.loop = &replica.loop(),
                       .store = &replica.tier().store(),
                       .cluster_id = std::string(kCluster),
                       .source = &manifest});
  for (const auto& id : segments_among(replica.run(archive.list_orphans(manifest)).value())) {
    const Orphan orphan = replica.run(read_orphan(&archive, id)).value();
    const auto from =
        replica.run(first_lacking(&archive, &manifest, &orphan, manifest.start)).value();
    if (from) ASSERT_TRUE(replica.run(rescue.add(&orphan, *from)));
  }
}

TEST(Orphans, AbortedAndDeletedRecordsStaySoWithoutAnyIndex) {
  World world;
  Replica replica(world);
  const base::ProducerId producer(7);
  replica.fill(3);
  replica.append(
      {.key = "k", .value = "v", .producer = producer, .sequence = 0, .transactional = true});
  replica.fill(30);
  replica.end_transaction(producer, false);
  ASSERT_TRUE(replica.sync());
  for (const std::string& key : world.keys(".idx")) world.bucket.objects().erase(key);
  rescue_orphans(replica, {.start = Offset(2), .end = Offset(2)});
  ASSERT_EQ(world.rescued().size(), 1U);
  const tier::Manifest made = world.rescued().front();
  EXPECT_EQ(made.start, Offset(2));
  EXPECT_EQ(made.end, Offset(35));
  EXPECT_TRUE(made.segments.back().has_aborted);
  ASSERT_EQ(made.late_aborts.size(), 1U);
  EXPECT_EQ(made.late_aborts.front().first_offset, Offset(3));
  EXPECT_EQ(made.late_aborts.front().last_offset, Offset(34));
}

// As when a manifest goes back to before a merge.
TEST(Orphans, OneStaysWhoseRecordsTheManifestHasInALostObject) {
  World world;
  Replica replica(world);
  replica.fill(30);
  ASSERT_TRUE(replica.sync());
  auto object = world.bucket.objects().extract(world.keys(".log").front());
  object.key() = tier::object_key(World::prefix(), {.nonce = 7}, tier::kBatchesSuffix);
  world.bucket.objects().insert(std::move(object));
  world.simulation.run_for(11min);
  ASSERT_TRUE(replica.visit());
  rescue_orphans(replica, world.manifest());
  ASSERT_EQ(world.rescued().size(), 1U);
  EXPECT_EQ(world.rescued().front().bytes(), world.manifest().segments.front().bytes());
}

TEST(Orphans, WhatWasSetAsideWithAManifestComesAgainOnlyIfThatCopyIsDamaged) {
  World world;
  Replica replica(world);
  replica.fill(3);
  ASSERT_TRUE(replica.sync());
  ASSERT_TRUE(replica.run(rescue(&replica.tier(), kId, world.manifest(), Offset(1), {})));
  const tier::Manifest cut{.topic = world.manifest().topic, .start = Offset(1), .end = Offset(1)};
  rescue_orphans(replica, cut);
  EXPECT_EQ(world.rescued().size(), 1U);
  for (const std::string& key : world.keys(".log")) {
    if (key.starts_with(tier::rescue_folder(kCluster))) world.spoil(key);
  }
  rescue_orphans(replica, cut);
  EXPECT_EQ(world.rescued().size(), 2U);
}

TEST(Orphans, AHeldClusterDeletesNone) {
  World world;
  Replica replica(world);
  replica.fill(3);
  ASSERT_TRUE(replica.sync());
  const std::string key = tier::object_key(World::prefix(), {.nonce = 7}, tier::kBatchesSuffix);
  const base::SharedBytes bytes = world.bucket.objects().at(world.keys(".log").front()).bytes;
  world.bucket.objects()[key].bytes = bytes;
  world.simulation.run_for(11min);
  for (const bool held : {true, false}) {
    replica.tier().update(replica.tier().settings(),
                          {.judged = true, .ownership = {.is_held = held}});
    ASSERT_TRUE(replica.visit());
    EXPECT_EQ(world.bucket.objects().contains(key), held);
  }
}

}  // namespace
}  // namespace moldau::tiering::testing
