// A deletion reaches the store, whatever has happened to the replicas and the settings since.
#include "tiering/debts.h"

#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

bool store_has_secret(World& world) {
  return std::ranges::any_of(world.bucket.objects(), [](const auto& object) {
    return object.second.bytes.text().contains("secret");
  });
}

void store_a_secret(World& world, Replica& replica) {
  replica.append({.key = "alice", .value = "secret"});
  replica.fill(54);
  ASSERT_TRUE(replica.sync());
  ASSERT_TRUE(store_has_secret(world));
}

void expect_paid(World& world, Replica& leader) {
  EXPECT_TRUE(leader.sync());
  world.simulation.run_for(2s);
  EXPECT_TRUE(leader.visit());
  EXPECT_FALSE(store_has_secret(world));
  EXPECT_EQ(leader.tiered().status().owed, "");
}

// Guards: deletion
TEST(TierDebts, ATierThatIsOffIsEmptiedByAReplicaThatNeverKnewIt) {
  World world;
  Replica first(world);
  store_a_secret(world, first);
  world.config.remote_storage = false;
  Replica second(world);
  second.epoch = LeaderEpoch(1);
  ASSERT_TRUE(second.visit());
  ASSERT_TRUE(store_has_secret(world)) << "nothing says that the tier was turned off";
  world.switches = 1;
  expect_paid(world, second);
}

TEST(TierDebts, ATierThatIsOnAgainIsEmptiedOnceByAReplicaThatWasAway) {
  World world;
  Replica replica(world);
  store_a_secret(world, replica);
  const Offset local_start = replica.local_start();
  world.switches = 2;
  replica.restart(true);
  expect_paid(world, replica);
  EXPECT_EQ(replica.log().log_start_offset(), local_start);
  replica.fill(50);
  ASSERT_TRUE(replica.sync());
  replica.restart(false);
  replica.epoch = LeaderEpoch(1);
  ASSERT_TRUE(replica.sync());
  EXPECT_GT(replica.local_start(), local_start);
  EXPECT_EQ(std::ssize(replica.read_all().value()), Offset(105) - local_start);
}

// Guards: tier
TEST(TierDebts, AStoreFromBeforeTheTierWasOnAgainDoesNotRaiseTheLogStart) {
  for (const bool was_emptied : {false, true}) {
    World world;
    Replica replica(world);
    store_a_secret(world, replica);
    sim::Bucket::Objects older = world.bucket.objects();
    world.switches = 1;
    world.config.remote_storage = false;
    replica.restart(true);
    expect_paid(world, replica);
    if (was_emptied) older = world.bucket.objects();
    world.config.remote_storage = true;
    replica.restart(true);
    replica.fill(50);
    ASSERT_TRUE(replica.sync());
    const Values all = replica.read_all().value();
    const sim::Bucket::Objects newer = std::exchange(world.bucket.objects(), older);
    replica.restart(true);
    EXPECT_FALSE(replica.sync());
    world.bucket.objects() = newer;
    replica.restart(true);
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(replica.read_all(), all);
  }
}

TEST(TierDebts, AFollowerLeavesNoSegmentToARemovedTier) {
  World world;
  Replica leader(world);
  Replica follower(world);
  store_a_secret(world, leader);
  follower.follow(leader, Offset(55));
  world.switches = 2;
  ASSERT_TRUE(follower.visit(false));
  EXPECT_EQ(follower.local_start(), Offset(0));
}

TEST(TierDebts, MetadataThatWentBackToATierThatWasOffSetsLaterRecordsAside) {
  for (const std::int64_t switches : {0, 1}) {
    World world;
    world.switches = switches;
    Replica original(world);
    Replica copy(world);
    store_a_secret(world, original);
    copy.follow(original, Offset(20));
    world.config.remote_storage = false;
    copy.restart(true);
    ASSERT_TRUE(copy.visit());
    ASSERT_EQ(world.rescued().size(), 1U);
    EXPECT_EQ(world.rescued().front().start, Offset(20));
    EXPECT_EQ(world.rescued().front().end, Offset(55));
  }
}

TEST(TierDebts, ALeaderDoesNotBeginFromARemovedTier) {
  World world;
  Replica first(world);
  Replica second(world);
  store_a_secret(world, first);
  second.follow(first, Offset(20));
  const Values own = second.read_all().value();
  world.switches = 1;
  second.epoch = LeaderEpoch(1);
  ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
  ASSERT_TRUE(second.sync());
  EXPECT_EQ(second.read_all(), own);
}

TEST(TierDebts, ACompactedKeyLeavesTheStoreAfterThePolicyHasChanged) {
  for (const bool tombstone_is_copied : {false, true}) {
    World world;
    world.config.cleanup_compact = true;
    world.config.min_cleanable_dirty_ratio = 0.01;
    Replica replica(world);
    replica.append({.key = "bob", .value = "stays"});
    store_a_secret(world, replica);
    replica.append({.key = "alice"});
    replica.fill(30);
    if (tombstone_is_copied) ASSERT_TRUE(replica.sync());
    world.simulation.run_for(2min);
    const Values left = replica.read_all().value();
    ASSERT_FALSE(left.contains(Offset(1)));
    EXPECT_TRUE(replica.tiered().status().owed.contains("compaction"));
    world.config.cleanup_compact = false;
    replica.restart(tombstone_is_copied);
    ASSERT_TRUE(replica.visit(false));
    EXPECT_EQ(replica.local_start(), Offset(0)) << "only its segments can replace the objects";
    expect_paid(world, replica);
    EXPECT_GT(replica.local_start(), Offset(1));
    EXPECT_EQ(replica.read_all(), left);
  }
}

TEST(TierDebts, AStoreThatARuleExcludesStillDeletes) {
  World world;
  Replica replica(world);
  store_a_secret(world, replica);
  ASSERT_TRUE(replica.run(replica.log().delete_records_to(Offset(55))));
  EXPECT_TRUE(replica.tiered().status().owed.contains("below the log start 55"));
  replica.fill(30);
  Facts facts = replica.facts();
  facts.settings = {{"moldau.residency", "eu"}};
  for (int visits = 0; visits < 2; ++visits) {
    EXPECT_EQ(replica.run(replica.tiered().visit(facts)), TieredLog::Outcome::kFailed);
    world.simulation.run_for(2s);
  }
  EXPECT_TRUE(world.keys(".log").empty());
}

TEST(TierDebts, TheUploadOfALostTailGoesWhenTheLogStartHasPassedIt) {
  World world;
  Replica replica(world);
  replica.fill(5);
  ASSERT_TRUE(replica.sync());
  const std::string key =
      tier::object_key(World::prefix(), {.base = Offset(5), .nonce = 7}, tier::kBatchesSuffix);
  world.bucket.objects()[key].bytes = base::SharedBytes::copy_of("secret");
  replica.epoch = LeaderEpoch(1);
  replica.fill(30);
  ASSERT_TRUE(replica.sync());
  world.simulation.run_for(11min);
  ASSERT_TRUE(replica.visit());
  ASSERT_TRUE(store_has_secret(world));
  ASSERT_TRUE(replica.run(replica.log().delete_records_to(Offset(30))));
  expect_paid(world, replica);
}

// The store has a record that the disk has lost, and one that compaction has erased.
void lose_one_and_erase_one(World& world, Replica& replica) {
  replica.append({.key = "bob", .value = "precious"});
  replica.append({.key = "alice", .value = "secret"});
  ASSERT_TRUE(replica.sync());
  replica.restart(true);
  replica.run(spoil_first_batch(&replica.loop().disk(), replica.log().path()));
  ASSERT_FALSE(replica.read_all().value().contains(Offset(0)));
  ASSERT_TRUE(replica.visit());
  replica.append({.key = "alice"});
  for (int round = 0; round < 4; ++round) {
    replica.fill(25);
    world.simulation.run_for(2min);
  }
  ASSERT_FALSE(replica.read_all().value().contains(Offset(1)));
  EXPECT_TRUE(replica.tiered().status().owed.contains("compaction"));
}

// Guards: deletion
TEST(TierDebts, ALeaderThatHasLostRecordsOwesAnErasedKeyUntilItHasReadThemBack) {
  World world;
  world.config.cleanup_compact = true;
  world.config.min_cleanable_dirty_ratio = 0.01;
  Replica replica(world);
  lose_one_and_erase_one(world, replica);
  ASSERT_TRUE(replica.sync());
  EXPECT_TRUE(replica.tiered().status().owed.contains("compaction"));
  replica.restart(true);
  ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kTry)));
  world.simulation.run_for(6min);
  expect_paid(world, replica);
  EXPECT_EQ(replica.read_all().value()[Offset(0)], "precious");
}

// Guards: deletion
TEST(TierDebts, ABackupThatWouldReviveAnErasedKeyIsSetAsideAndReplaced) {
  for (const bool purges : {false, true}) {
    SCOPED_TRACE(purges);
    World world;
    world.config.cleanup_compact = true;
    world.config.min_cleanable_dirty_ratio = 0.01;
    if (purges) world.config.delete_retention = 1s;
    Replica replica(world);
    lose_one_and_erase_one(world, replica);
    world.config.cleanup_compact = purges;
    replica.configure();
    ASSERT_TRUE(replica.sync());
    EXPECT_FALSE(replica.read_all().value().contains(Offset(1)));
    ASSERT_EQ(world.rescued().size(), 1U);
    EXPECT_EQ(world.rescued().front().start, Offset(0));
    std::erase_if(world.bucket.objects(), [](const auto& object) {
      return object.first.starts_with(tier::rescue_folder(kCluster));
    });
    expect_paid(world, replica);
  }
}

}  // namespace
}  // namespace moldau::tiering::testing
