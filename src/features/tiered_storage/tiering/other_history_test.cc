// A leader that begins from the store keeps the records that the store does not have.
#include "tiering/replica_test.h"
#include "tiering/same_batches.h"

namespace moldau::tiering::testing {
namespace {

bool has_set_aside(Replica& replica, Offset offset) {
  const auto files = replica.run(replica.loop().disk().list("/data")).value();
  return std::ranges::any_of(files, [offset](const rt::DirectoryEntry& file) {
    const auto records = storage::parse_dropped_file_name(file.name);
    return records && records->first <= offset && offset <= records->last;
  });
}

TEST(TieredLog, ClaimsNoManifestInAnEraThatItsBrokerHasNotCompared) {
  World world;
  Replica replica(world);
  replica.fill(3);
  ASSERT_TRUE(replica.sync());
  const tier::Manifest before = world.manifest();
  Facts facts = replica.facts();
  facts.epoch = LeaderEpoch(1'000'000);
  facts.era_epoch = facts.epoch;
  EXPECT_EQ(replica.run(replica.tiered().visit(facts)), TieredLog::Outcome::kFailed);
  EXPECT_EQ(world.manifest(), before);
}

// Guards: set-aside
TEST(TieredLog, SetsATailOfAnotherHistoryAsideBeforeItBeginsFromTheStore) {
  World world;
  Replica first(world);
  Replica second(world);
  Values written;
  first.fill(23, &written);
  second.follow(first, Offset(23));
  second.fill(2);
  first.epoch = LeaderEpoch(1);
  first.fill(30, &written);
  ASSERT_TRUE(first.sync());
  second.last_hope = true;  // A sole replica would keep its own history.
  second.epoch = LeaderEpoch(2);
  ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
  EXPECT_EQ(second.read_all(), written);
  EXPECT_TRUE(has_set_aside(second, Offset(23)));
  EXPECT_FALSE(has_set_aside(second, Offset(22)));
}

// Guards: set-aside
TEST(TieredLog, SetsATailAsideWhoseEpochTheStoreHasToo) {
  enum class Case : std::uint8_t { kUnclean, kExpired, kCompacted };
  for (const Case which : {Case::kUnclean, Case::kExpired, Case::kCompacted}) {
    World world;
    world.config.cleanup_compact = which == Case::kCompacted;
    Replica first(world);
    Replica second(world);
    first.fill(23);
    second.follow(first, Offset(23));
    second.append({.key = "own", .value = "only here"});
    first.fill(30);
    if (which == Case::kExpired) ASSERT_TRUE(first.run(first.log().delete_records_to(Offset(40))));
    world.simulation.run_for(2min);
    ASSERT_TRUE(first.sync());
    second.restart(true);
    second.last_hope = which == Case::kUnclean;
    second.epoch = LeaderEpoch(1);
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
    EXPECT_EQ(second.read_all().value(), first.read_all().value());
    EXPECT_TRUE(has_set_aside(second, Offset(23))) << static_cast<int>(which);
  }
}

// Guards: set-aside
TEST(TieredLog, TakesAnotherHistoryNotForWhatItHasCompactedAway) {
  World world;
  world.config.cleanup_compact = true;
  Replica first(world);
  Replica second(world);
  first.fill(3);
  second.follow(first, Offset(3));
  first.append({.key = "own", .value = "only in the store"});
  ASSERT_TRUE(first.sync());
  second.epoch = LeaderEpoch(1);
  second.fill(40);
  world.simulation.run_for(2min);
  ASSERT_GT(second.log().cleaned_upto(), Offset(4));
  ASSERT_TRUE(second.sync());
  ASSERT_EQ(world.rescued().size(), 1U);
  EXPECT_EQ(world.rescued().front().start, Offset(3));
}

// Guards: set-aside
TEST(TieredLog, SetsAsideACompactedHistoryThatPartsWithinOneEpoch) {
  enum class Proof : std::uint8_t { kEarlierBatch, kTombstone, kEra };
  for (const Proof proof : {Proof::kEarlierBatch, Proof::kTombstone, Proof::kEra}) {
    SCOPED_TRACE(static_cast<int>(proof));
    World world;
    world.config.cleanup_compact = true;
    Replica first(world);
    Replica second(world);
    first.append({.key = "common", .value = "in both"});
    second.follow(first, Offset(1));
    first.append({.key = "k", .value = "only in the store"});
    first.fill(3);
    ASSERT_TRUE(first.sync());
    if (proof == Proof::kEarlierBatch) second.append({.key = "other", .value = "only here"});
    if (proof == Proof::kTombstone) second.append({.key = "other"});
    second.fill(40);
    world.simulation.run_for(2min);
    ASSERT_GT(second.log().cleaned_upto(), Offset(5));
    if (proof == Proof::kEra) {
      const Archive archive = second.tier().archive(kId, {});
      const tier::Manifest stored = world.manifest();
      const Copies copies{&second.loop(), &second.log(), &archive, &stored};
      EXPECT_EQ(second.run(replaceable_upto(copies, stored.end, true)).value(), Offset(1));
      // Regression: a take-over was let through, and then set these aside (seed 61932 of `eras`).
      EXPECT_EQ(second.run(second.tiered().shared_end()).value(), Offset(1));
      continue;
    }
    ASSERT_TRUE(second.sync());
    ASSERT_EQ(world.rescued().size(), 1U);
    EXPECT_EQ(world.rescued().front().start, Offset(1));
    EXPECT_EQ(world.rescued().front().end, Offset(5));
  }
}

// Guards: set-aside
TEST(TieredLog, SetsAsideWhatItLackedWhenItBeganToLeadDuringAnOutage) {
  for (const bool older : {false, true}) {
    World world;
    world.config.cleanup_compact = true;
    Replica first(world);
    Replica second(world);
    first.append({.key = "common", .value = "in both"});
    first.fill(4);
    second.follow(first, Offset(older ? 1 : 5));
    ASSERT_TRUE(first.sync());
    world.set_fault(sim::BucketFault::kFail);
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kTry)));
    // In the second outage the store is ahead by the log's own copy.
    for (int outage = 0; outage < 2; ++outage) {
      world.set_fault(sim::BucketFault::kFail);
      second.fill(40);
      world.simulation.run_for(2min);
      ASSERT_GT(second.log().cleaned_upto(), world.manifest().end);
      ASSERT_FALSE(second.sync());
      world.set_fault(sim::BucketFault::kNone);
      ASSERT_TRUE(second.sync());
      ASSERT_EQ(world.rescued().size(), older ? 1U : 0U);
    }
    if (older) EXPECT_EQ(world.rescued().front().end, Offset(5));
  }
}

TEST(TieredLog, SetsNothingAsideThatItsOwnCompactionHasRemoved) {
  for (const bool purges : {false, true}) {
    World world;
    world.config.cleanup_compact = true;
    world.config.min_cleanable_dirty_ratio = 0.01;
    if (purges) world.config.delete_retention = 1s;
    Replica replica(world);
    replica.append({.key = "never there"});
    replica.append({.key = "erased", .value = "old"});
    replica.append({.key = "aborted",
                    .value = "v",
                    .producer = base::ProducerId(1),
                    .sequence = 0,
                    .transactional = true});
    replica.end_transaction(base::ProducerId(1), false);
    replica.fill(3);
    ASSERT_TRUE(replica.sync());
    replica.append({.key = "erased"});
    for (int round = 0; round < 4; ++round) {
      replica.fill(25);
      world.simulation.run_for(2min);
    }
    replica.restart(true);
    replica.epoch = LeaderEpoch(1);
    ASSERT_TRUE(replica.sync());
    EXPECT_TRUE(world.rescued().empty()) << purges;
  }
}

// Guards: set-aside
TEST(TieredLog, CopiesAgainWhatAnotherHistoryHasCompactedOutOfTheStore) {
  World world;
  world.config.cleanup_compact = true;
  Replica first(world);
  Replica second(world);
  first.append({.key = "k", .value = "replaced only in the other history"});
  first.append({.key = "common", .value = "in both"});
  second.follow(first, Offset(2));
  first.fill(40);
  world.simulation.run_for(2min);
  ASSERT_TRUE(first.sync());
  second.epoch = LeaderEpoch(1);
  second.append({.key = "own", .value = "new"});
  ASSERT_TRUE(second.sync());
  Replica restored(world);
  restored.epoch = LeaderEpoch(2);
  ASSERT_TRUE(restored.run(restored.tiered().catch_up(restored.facts(), Look::kMust)));
  EXPECT_EQ(restored.read_all().value(), second.read_all().value());
}

TEST(TieredLog, GivesAFetchAnotherErrorWhileAnObjectStaysLost) {
  for (const bool lost : {false, true}) {
    World world;
    Replica replica(world);
    replica.fill(55);
    ASSERT_TRUE(replica.sync());
    if (lost) world.bucket.objects().erase(world.keys(".log").front());
    if (!lost) world.set_fault(sim::BucketFault::kFail);
    std::vector<storage::ErrorCode> codes;
    for (int fetch = 0; fetch < 200; ++fetch) {
      const auto read = replica.run(
          replica.log().read({.upto = Offset(55), .bytes_max = 500, .waits_for_tier = false}));
      if (!read) codes.push_back(read.error().code);
      world.simulation.run_for(100ms);
    }
    ASSERT_FALSE(codes.empty());
    EXPECT_EQ(codes.front(), storage::ErrorCode::kKafkaStorageError);
    EXPECT_EQ(codes.back(), lost ? storage::ErrorCode::kUnknownServerError : codes.front());
    // After a pause the time counts anew, whichever kind of read fails first.
    world.simulation.run_for(2min);
    EXPECT_FALSE(replica.run(replica.log().read({.upto = Offset(55), .bytes_max = 500})));
    const auto later = replica.run(
        replica.log().read({.upto = Offset(55), .bytes_max = 500, .waits_for_tier = false}));
    ASSERT_FALSE(later);
    EXPECT_EQ(later.error().code, storage::ErrorCode::kKafkaStorageError);
  }
}

}  // namespace
}  // namespace moldau::tiering::testing
