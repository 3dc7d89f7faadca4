// A store that goes back, and a leader whose history parts from the store's.
#include "tiering/lost_objects.h"
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

// Guards: tier
TEST(TieredLog, ServesWhatAnOlderStoreHasBeforeTheGap) {
  World world;
  Replica replica(world);
  replica.fill(20);
  ASSERT_TRUE(replica.sync());
  const sim::Bucket::Objects older = world.bucket.objects();
  replica.fill(40);
  ASSERT_TRUE(replica.sync());
  world.bucket.objects() = older;
  replica.restart(true);
  const auto read = [&](Offset from) {
    return replica.run(replica.log().read({.from = from, .upto = Offset(60), .bytes_max = 1}));
  };
  EXPECT_EQ(read(Offset(19)).value().next_offset, Offset(20));
  EXPECT_FALSE(read(Offset(20)).has_value());
}

// Regression: another replica then freed the last copy of the rest (seed 81653 of `eras`).
// Guards: tier
TEST(TieredLog, ALeaderPassesOverNoMoreThanWasGivenUp) {
  World world;
  Replica replica(world);
  replica.fill(20);
  ASSERT_TRUE(replica.sync());
  const sim::Bucket::Objects older = world.bucket.objects();
  replica.fill(40);
  ASSERT_TRUE(replica.sync());
  world.bucket.objects() = older;
  const auto copies_after_giving_up = [&](storage::OffsetRange gap) {
    const Archive archive = replica.tier().archive(kId, {});
    EXPECT_TRUE(replica.run(give_up(&archive, gap, true)).has_value());
    replica.restart(true);
    return replica.sync();
  };
  ASSERT_GT(replica.local_start(), Offset(30));
  EXPECT_FALSE(copies_after_giving_up({Offset(20), Offset(30)}));
  EXPECT_EQ(world.manifest().end, Offset(30));
  EXPECT_TRUE(copies_after_giving_up({Offset(30), replica.local_start()}));
  EXPECT_EQ(world.manifest().end, Offset(60));
}

// Guards: tier
TEST(TieredLog, CopiesAllAgainIntoAStoreFromBeforeItsManifest) {
  for (const bool if_match_creates : {false, true}) {
    World world;
    world.bucket.if_match_creates = if_match_creates;
    world.config.local_retention_bytes = -1;
    const sim::Bucket::Objects older = world.bucket.objects();
    Replica replica(world);
    replica.fill(20);
    ASSERT_TRUE(replica.sync());
    world.bucket.objects() = older;
    replica.fill(1);
    EXPECT_FALSE(replica.sync());
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(world.manifest().end, Offset(21));
    EXPECT_EQ(world.manifest().segment_count(), world.keys(".log").size());
  }
}

TEST(TieredLog, HasLostNothingAtACrashAfterItsTierWasTurnedOff) {
  World world;
  Replica replica(world);
  replica.fill(45);
  ASSERT_TRUE(replica.sync());
  replica.restart(true);
  replica.fill(20);
  ASSERT_TRUE(replica.sync());
  world.config.remote_storage = false;
  replica.restart(false);
  ASSERT_TRUE(replica.run(replica.log().prepare()).has_value());
  EXPECT_EQ(replica.log().lost_from(), std::nullopt);
  EXPECT_EQ(replica.log().epochs().entries().front().start_offset, replica.local_start());
}

void turn_tier_off(World& world) {
  world.config.remote_storage = false;
  world.config.remote_delete_on_disable = true;
}

void visit_in_new_era(Replica& copy) {
  copy.tier().update(
      copy.tier().settings(),
      {.judged = true, .ownership = {.era = config::Era{.first_epoch = copy.epoch}}});
  Facts facts = copy.facts();
  facts.era_epoch = copy.epoch;
  if (copy.log().options().cleanup_compact) facts.settings = {{"cleanup.policy", "compact"}};
  auto outcome = TieredLog::Outcome::kMore;
  while (outcome == TieredLog::Outcome::kMore) outcome = copy.run(copy.tiered().visit(facts));
  ASSERT_EQ(outcome, TieredLog::Outcome::kDone);
}

// The manifest has the offsets below 2, and an orphan those from there to 6.
void die_before_commit(World& world, Replica& original) {
  original.fill(2);
  ASSERT_TRUE(original.sync());
  const std::string key = tier::manifest_key(World::prefix());
  const auto older = world.bucket.objects().at(key);
  original.fill(4);
  ASSERT_TRUE(original.sync());
  world.bucket.objects().at(key) = older;
}

// Guards: set-aside
TEST(TieredLog, SetsAsideAllOfATransactionThatOnlyTheStoreHasCommitted) {
  for (const bool off : {false, true}) {
    World world;
    Replica first(world);
    Replica second(world);
    const base::ProducerId producer(7);
    first.fill(2);
    first.append(
        {.key = "k", .value = "v", .producer = producer, .sequence = 0, .transactional = true});
    second.follow(first, Offset(3));
    first.end_transaction(producer, true);
    ASSERT_TRUE(first.sync());
    second.epoch = LeaderEpoch(1);
    second.end_transaction(producer, false);
    if (off) turn_tier_off(world);
    ASSERT_TRUE(second.sync());
    EXPECT_EQ(world.rescued().at(0).start, Offset(2));
  }
}

// Guards: set-aside
TEST(TieredLog, SetsAsideTheOriginalsRecordsAtOffsetsThatACopyHasTrimmed) {
  for (const bool off : {false, true}) {
    World world;
    Replica original(world);
    Replica copy(world);
    original.fill(6);
    copy.follow(original, Offset(2));
    ASSERT_TRUE(original.sync());
    copy.epoch = LeaderEpoch(1'000'000);
    copy.fill(6);
    ASSERT_TRUE(copy.run(copy.log().delete_records_to(Offset(7))).has_value());
    EXPECT_EQ(copy.run(copy.tiered().shared_end()).value(), Offset(0)) << "it may not take over";
    if (off) turn_tier_off(world);
    visit_in_new_era(copy);
    EXPECT_LE(world.rescued().at(0).start, Offset(2));
    EXPECT_EQ(world.rescued().at(0).end, Offset(6));
  }
}

// Guards: set-aside
TEST(TieredLog, KeepsACopysRecordsAtOffsetsThatTheOriginalHasTrimmed) {
  for (const Offset start : {Offset(5), Offset(6)}) {
    World world;
    Replica original(world);
    Replica copy(world);
    original.fill(6);
    copy.follow(original, Offset(2));
    ASSERT_TRUE(original.run(original.log().delete_records_to(start)).has_value());
    ASSERT_TRUE(original.sync());
    copy.epoch = LeaderEpoch(1'000'000);
    copy.fill(6);
    Facts facts = copy.facts();
    facts.sole = false;
    facts.era_epoch = copy.epoch;
    ASSERT_TRUE(copy.run(copy.tiered().catch_up(facts, Look::kMust)));
    visit_in_new_era(copy);
    EXPECT_EQ(copy.read_all().value().size(), 8U);
  }
}

// Guards: set-aside
TEST(TieredLog, SetsAsideTheOriginalsLastUploads) {
  for (const bool off : {false, true}) {
    World world;
    world.config.local_retention_bytes = -1;
    Replica original(world);
    Replica copy(world);
    die_before_commit(world, original);
    copy.follow(original, Offset(2));
    copy.epoch = LeaderEpoch(1'000'000);
    copy.fill(6);
    if (off) turn_tier_off(world);
    visit_in_new_era(copy);
    EXPECT_EQ(world.rescued().at(0).start, Offset(2));
    EXPECT_EQ(world.rescued().at(0).end, Offset(6));
  }
}

TEST(TieredLog, SetsAsideOnlyTheUploadsThatAHeldClusterLacks) {
  for (const bool lacks : {false, true}) {
    World world;
    world.config.local_retention_bytes = -1;
    Replica original(world);
    Replica moved(world);
    die_before_commit(world, original);
    moved.follow(original, Offset(lacks ? 5 : 6));
    moved.tier().update(moved.tier().settings(), {.judged = true, .ownership = {.is_held = true}});
    ASSERT_TRUE(moved.sync());
    EXPECT_EQ(world.rescued().size(), lacks ? 1U : 0U);
  }
}

// Guards: deletion
TEST(TieredLog, AnOriginalGetsNoErasedKeyBackFromItsCopy) {
  World world;
  Replica copy(world);
  world.config.cleanup_compact = true;
  world.config.min_cleanable_dirty_ratio = 0.01;
  Replica original(world);
  original.append({.key = "alice", .value = "secret"});
  copy.follow(original, Offset(1));
  original.append({.key = "alice"});
  original.fill(30);
  world.simulation.run_for(1min);
  world.config.cleanup_compact = false;
  original.configure();
  ASSERT_TRUE(original.sync());
  ASSERT_GT(original.local_start(), Offset(2));
  ASSERT_FALSE(original.read_all().value().contains(Offset(0)));
  copy.epoch = LeaderEpoch(1'000'000);
  copy.fill(60);
  visit_in_new_era(copy);

  original.restart(true);
  original.tier().update(original.tier().settings(),
                         {.judged = true, .ownership = {.is_copy = true}});
  EXPECT_FALSE(original.run(original.log().read({.from = Offset(0), .upto = Offset(1)})));
  original.epoch = LeaderEpoch(2'000'000);
  visit_in_new_era(original);
  EXPECT_FALSE(original.read_all().value().contains(Offset(0)));
}

// Guards: deletion
TEST(TieredLog, ALogThatBeganFromTheStoreServesNoErasedKeyOfAnOlderOne) {
  World world;
  Replica later(world);
  world.config.cleanup_compact = true;
  world.config.min_cleanable_dirty_ratio = 0.01;
  Replica first(world);
  const auto compact_and_sync = [&] {
    first.fill(30);
    world.simulation.run_for(6min);
    ASSERT_TRUE(first.sync());
  };
  first.append({.key = "alice", .value = "secret"});
  compact_and_sync();
  const sim::Bucket::Objects older = world.bucket.objects();
  first.append({.key = "alice"});
  compact_and_sync();
  world.config.cleanup_compact = false;
  later.epoch = LeaderEpoch(1);
  ASSERT_TRUE(later.run(later.tiered().catch_up(later.facts(), Look::kMust)));
  ASSERT_FALSE(later.read_all().value().contains(Offset(0)));
  world.bucket.objects() = older;
  later.restart(true);
  EXPECT_FALSE(later.run(later.log().read({.from = Offset(0), .upto = Offset(1)})));
}

TEST(TieredLog, WhatTheOriginalHasDeletedIsNoGapInItsCopy) {
  World world;
  Replica original(world);
  Replica copy(world);
  original.fill(6);
  ASSERT_TRUE(original.sync());
  ASSERT_TRUE(copy.run(copy.tiered().catch_up(copy.facts(), Look::kMust)));
  original.epoch = LeaderEpoch(1);
  original.fill(6);
  ASSERT_TRUE(original.sync());
  ASSERT_TRUE(original.run(original.log().delete_records_to(Offset(8))).has_value());
  ASSERT_TRUE(original.sync());
  copy.epoch = LeaderEpoch(1'000'000);
  visit_in_new_era(copy);
  EXPECT_EQ(world.manifest().start, Offset(6));
  EXPECT_EQ(world.rescued().at(0).start, Offset(8));
}

// Guards: set-aside
TEST(TieredLog, ACopyThatHasTrimmedAllDoesNotTrimTheOriginalsRecords) {
  World world;
  Replica original(world);
  Replica copy(world);
  original.fill(8);
  copy.follow(original, Offset(2));
  ASSERT_TRUE(original.sync());
  copy.append({.key = "k", .value = "own"});
  ASSERT_TRUE(copy.run(copy.log().delete_records_to(Offset(3))).has_value());
  copy.restart(true);
  copy.epoch = LeaderEpoch(1'000'000);
  Facts facts = copy.facts();
  facts.era_epoch = copy.epoch;
  ASSERT_TRUE(copy.run(copy.tiered().catch_up(facts, Look::kTry)));
  visit_in_new_era(copy);
  EXPECT_TRUE(std::ranges::any_of(world.rescued(), [](const tier::Manifest& one) {
    return one.start <= Offset(2) && one.end == Offset(8);
  }));
}

// The disk has the offsets below 2, and the store also a transaction at 2 and 3.
Offset end_of_older_disk(const config::Era& era) {
  World world;
  Replica original(world);
  Replica older(world);
  const base::ProducerId producer(7);
  original.fill(2);
  older.follow(original, Offset(2));
  original.append(
      {.key = "k", .value = "v", .producer = producer, .sequence = 0, .transactional = true});
  original.end_transaction(producer, true);
  EXPECT_TRUE(original.sync());
  older.restart(true);
  older.epoch = era.first_epoch + 1;
  older.tier().update(older.tier().settings(), {.judged = true, .ownership = {.era = era}});
  Facts facts = older.facts();
  facts.era_epoch = era.first_epoch;
  EXPECT_TRUE(older.run(older.tiered().catch_up(facts, Look::kTry)));
  return older.log().end_offset();
}

// Guards: one-owner
TEST(TieredLog, OnlyADiskThatPassesForTheOriginalTakesTheStoresNewerRecords) {
  const LeaderEpoch later(1'000'000);
  EXPECT_EQ(end_of_older_disk({.first_epoch = later, .is_copy = true}), Offset(2));
  EXPECT_EQ(end_of_older_disk({.first_epoch = later}), Offset(2));
  // A marker ends what it knows of the producer, whose epochs will be given out again.
  EXPECT_EQ(end_of_older_disk({}), Offset(5));
}

void expect_no_erased_key_from_copy(LeaderEpoch epoch_of_copy, const std::string& first_key) {
  World world;
  Replica later(world);
  world.config.cleanup_compact = true;
  world.config.min_cleanable_dirty_ratio = 0.01;
  Replica copy(world);
  Replica first(world);
  first.append({.key = "alice", .value = "secret"});
  copy.follow(first, Offset(1));
  first.append({.key = "alice"});
  first.fill(30);
  copy.epoch = epoch_of_copy;
  if (!first_key.empty()) copy.append({.key = first_key, .value = "stays"});
  copy.fill(60);
  copy.epoch = LeaderEpoch(1'000'000);
  world.simulation.run_for(1min);
  ASSERT_TRUE(first.sync());
  world.config.cleanup_compact = false;
  ASSERT_TRUE(later.run(later.tiered().catch_up(later.facts(), Look::kMust)));
  ASSERT_FALSE(later.read_all().value().contains(Offset(0)));
  visit_in_new_era(copy);

  later.restart(true);
  later.tier().update(later.tier().settings(), {.judged = true, .ownership = {.is_copy = true}});
  EXPECT_FALSE(later.run(later.log().read({.from = Offset(0), .upto = Offset(1)})));
  later.epoch = LeaderEpoch(2'000'000);
  visit_in_new_era(later);
  EXPECT_FALSE(later.read_all().value().contains(Offset(0)));
}

// Guards: deletion
TEST(TieredLog, ALogThatBeganFromTheStoreGetsNoErasedKeyBackFromItsCopy) {
  expect_no_erased_key_from_copy(LeaderEpoch(1'000'000), "bob");
  // Compaction takes the first batches of the copy's epoch.
  expect_no_erased_key_from_copy(LeaderEpoch(1'000'000), "");
  // The copy goes on in its original's epoch.
  expect_no_erased_key_from_copy(LeaderEpoch(0), "bob");
}

// Guards: tier
TEST(TieredLog, ALeaderKeepsItsStartWhenTheStoreGoesBackToAnEarlierTier) {
  World world;
  world.config.local_retention_bytes = -1;
  Replica replica(world);
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  const sim::Bucket::Objects older = world.bucket.objects();
  world.switches = 1;
  world.config.local_retention_bytes = 1;
  replica.restart(true);
  ASSERT_TRUE(replica.sync());
  ASSERT_GT(replica.local_start(), Offset(0));
  const sim::Bucket::Objects newer = std::exchange(world.bucket.objects(), older);
  replica.fill(1);
  for (int visits = 0; visits < 3; ++visits) EXPECT_FALSE(replica.sync());
  replica.restart(false);
  replica.epoch = LeaderEpoch(1);
  EXPECT_FALSE(replica.sync());
  EXPECT_EQ(replica.log().log_start_offset(), Offset(0));
  world.bucket.objects() = newer;
  ASSERT_TRUE(replica.sync());
  EXPECT_EQ(replica.read_all().value().size(), 56U);
}

}  // namespace
}  // namespace moldau::tiering::testing
