// A partition leads with what the store still has.
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

bool begins_from_the_store(Replica& replica) {
  replica.epoch = LeaderEpoch(1);
  return replica.run(replica.tiered().catch_up(replica.facts(), Look::kMust));
}

bool reads_at(Replica& replica, Offset offset) {
  const auto part = replica.run(replica.log().read({.from = offset, .upto = offset + 1}));
  return part && !part->batches.empty();
}

TEST(LostObjects, ALeaderKnowsItsProducersWithoutTheLastIndexes) {
  for (const bool damaged : {false, true}) {
    World world;
    const Record early{.key = "k", .value = "v", .producer = base::ProducerId(1), .sequence = 0};
    const Record late{.key = "k", .value = "v", .producer = base::ProducerId(2), .sequence = 0};
    Replica lost(world);
    lost.append(early);
    lost.fill(35);
    lost.append(late);
    ASSERT_TRUE(lost.sync());
    const Values written = lost.read_all().value();
    const std::vector<std::string> indexes = world.keys(".idx");
    ASSERT_GT(indexes.size(), 2U);
    for (const std::string& key : std::span(indexes).last(2)) {
      world.spoil(key);
      if (!damaged) world.bucket.objects().erase(key);
    }
    Replica replica(world);
    ASSERT_TRUE(begins_from_the_store(replica));
    EXPECT_EQ(replica.append(early).base_offset, Offset(0));
    EXPECT_EQ(replica.append(late).base_offset, Offset(36));
    EXPECT_EQ(replica.read_all(), written);
  }
}

TEST(LostObjects, OnlyTheMissingOffsetsGiveErrors) {
  for (const bool compacted : {false, true}) {
    for (const bool last : {false, true}) {
      World world;
      world.config.cleanup_compact = compacted;
      world.config.min_compaction_lag = 1h;
      Replica lost(world);
      lost.fill(45);
      ASSERT_TRUE(lost.sync());
      const std::vector<tier::Segment> segments = world.manifest().segments;
      const tier::Segment& gone = last ? segments.back() : segments.at(1);
      world.bucket.objects().erase(tier::object_key(World::prefix(), gone.id, ".log"));
      if (last) world.bucket.objects().erase(tier::object_key(World::prefix(), gone.id, ".idx"));
      Replica replica(world);
      ASSERT_TRUE(begins_from_the_store(replica));
      replica.fill(5);
      ASSERT_TRUE(replica.sync());
      for (Offset at(0); at < Offset(50); at += 1) {
        EXPECT_EQ(reads_at(replica, at), at < gone.id.base || at >= gone.end())
            << compacted << last << at.value();
      }
    }
  }
}

TEST(LostObjects, ATransactionWhoseLastSegmentIsLostIsAborted) {
  World world;
  Replica lost(world);
  Values written;
  lost.append({.key = "k",
               .value = "open",
               .producer = base::ProducerId(1),
               .sequence = 0,
               .transactional = true});
  lost.fill(25, &written);
  lost.append({.key = "k",
               .value = "holds the copy back",
               .producer = base::ProducerId(2),
               .sequence = 0,
               .transactional = true});
  lost.end_transaction(base::ProducerId(1), true);
  ASSERT_TRUE(lost.sync());
  ASSERT_EQ(world.manifest().open.size(), 1U);
  world.bucket.objects().erase(world.keys(".idx").back());
  auto batches = world.bucket.objects().extract(world.keys(".log").back());
  world.config.fork_epoch = 1;
  Replica replica(world);
  ASSERT_TRUE(begins_from_the_store(replica));
  replica.fill(25, &written);
  ASSERT_TRUE(replica.sync());
  world.bucket.objects().insert(std::move(batches));
  EXPECT_EQ(replica.read_all(true), written);
}

// Guards: tier
TEST(LostObjects, ALeaderWritesAgainWhatItsDiskHas) {
  for (const std::string suffix : {".log", ".idx", ".page"}) {
    for (const bool damaged : {false, true}) {
      SCOPED_TRACE(suffix + (damaged ? " damaged" : " missing"));
      World world;
      world.config.local_retention_bytes = -1;
      world.config.segment_bytes = 250;
      Replica replica(world);
      Values written;
      replica.fill(suffix == ".page" ? 170 : 5, &written);
      ASSERT_TRUE(replica.sync());
      const std::string key = world.keys(suffix).at(suffix == ".page" ? 0 : 2);
      world.spoil(key);
      if (!damaged) world.bucket.objects().erase(key);
      const Offset from = tier::parse_object_key(key).value_or(tier::ObjectId()).base;
      replica.tiered().schedule_repair({from, from + 1});
      replica.tiered().copy_now();
      EXPECT_EQ(replica.tiered().status().copied_upto, from);
      ASSERT_TRUE(replica.visit()) << replica.tiered().status().error;
      EXPECT_EQ(replica.tiered().status().copied_upto, replica.log().end_offset());
      world.simulation.run_for(20min);
      ASSERT_TRUE(replica.visit()) << replica.tiered().status().error;
      EXPECT_EQ(world.keys(".idx").size(), written.size());
      Replica restored(world);
      ASSERT_TRUE(begins_from_the_store(restored));
      EXPECT_EQ(restored.read_all(), written);
    }
  }
}

TEST(LostObjects, AFollowerWritesAgainOnlyWhatIsLost) {
  World world;
  Replica leader(world);
  Replica follower(world);
  Values written;
  leader.fill(35, &written);
  follower.follow(leader, Offset(35));
  ASSERT_TRUE(leader.sync());
  const std::string key = world.keys(".log").at(1);
  world.bucket.objects().erase(key);
  std::vector<std::string> changed;
  world.bucket.changed = [&](const std::string& one) { changed.push_back(one); };
  follower.tiered().schedule_repair({Offset(0), Offset(35)});
  world.simulation.run_for(1min);
  ASSERT_TRUE(follower.visit(false));
  EXPECT_EQ(changed, std::vector{key});
  EXPECT_EQ(leader.read_all(), written);
}

}  // namespace
}  // namespace moldau::tiering::testing
