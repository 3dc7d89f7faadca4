#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

using sim::BucketFault;
constexpr auto kRetriable = storage::ErrorCode::kKafkaStorageError;

Values from(Values values, Offset start) {
  values.erase(values.begin(), values.lower_bound(start));
  return values;
}

// As a broker does with a follower that is behind the leader's local start.
void begin_from_store(Replica& follower, Replica& leader) {
  auto seed = follower.run(follower.tiered().seed_from(leader.local_start(), leader.epoch));
  ASSERT_TRUE(seed) << seed.error().message;
  const storage::TierAccess access(follower.log());
  ASSERT_TRUE(follower.run(access.begin_at(*seed)));
}

// Guards: tier
TEST(TieredLog, ServesFromTheStoreWhatItHasGivenUp) {
  World world;
  Replica replica(world);
  Values written;
  replica.fill(55, &written);
  ASSERT_TRUE(replica.sync());
  EXPECT_GT(replica.local_start(), Offset(40));
  EXPECT_EQ(replica.read_all(), written);
  for (const bool cleanly : {false, true}) {
    replica.restart(cleanly);
    EXPECT_EQ(replica.log().log_start_offset(), Offset(0));
    world.set_fault(BucketFault::kFail);
    EXPECT_EQ(replica.read_all().error().code, kRetriable);
    world.set_fault(BucketFault::kNone);
    world.simulation.run_for(1s);
    EXPECT_EQ(replica.read_all(), written);
    EXPECT_EQ(replica.log().epoch_for_offset(Offset(0)), LeaderEpoch(0));
  }
}

TEST(TieredLog, KeepsItsLogStartWithoutItsNote) {
  World world;
  Replica replica(world);
  Values written;
  replica.fill(55, &written);
  ASSERT_TRUE(replica.sync());
  ASSERT_EQ(replica.run(replica.log().delete_records_to(Offset(13))), Offset(13));
  replica.restart(false);
  EXPECT_EQ(replica.log().log_start_offset(), Offset(13));
  ASSERT_TRUE(replica.visit());
  ASSERT_TRUE(replica.run(replica.loop().disk().remove(replica.log().path() + "/moldau.tier")));
  replica.restart(true);
  EXPECT_EQ(replica.log().log_start_offset(), Offset(0));
  ASSERT_TRUE(replica.visit());
  EXPECT_EQ(replica.log().log_start_offset(), Offset(13));
  EXPECT_EQ(replica.read_all(), from(written, Offset(13)));
}

TEST(TieredLog, TakesItsNoteToAnotherDirectory) {
  World world;
  Replica replica(world, {"/a", "/b"});
  Values written;
  replica.fill(55, &written);
  ASSERT_TRUE(replica.sync());
  ASSERT_TRUE(replica.run(replica.log().delete_records_to(Offset(3))));
  const std::string before = replica.log().path();
  auto& other = *replica.storage().directories()[before.starts_with("/a") ? 1 : 0];
  replica.storage().store(0).move(replica.log(), other);
  world.simulation.run_for(10s);
  ASSERT_NE(replica.log().path(), before);
  EXPECT_EQ(replica.read_all(), from(written, Offset(3)));
  replica.restart(false);
  EXPECT_EQ(replica.read_all(), from(written, Offset(3)));
}

// rabbitmq-stream-s3 206 and 225.
TEST(TieredLog, LosesNothingToAStoreThatFailsAndForgetsToRespond) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    World world(seed);
    Replica replica(world);
    world.bucket.choose_fault = [&](const auto&, auto, const auto&) {
      base::Rng& rng = world.bucket.rng();
      return static_cast<BucketFault>(rng.chance(1, 12) ? rng.below(10) : 0);
    };
    Values written;
    for (int round = 0; round < 40; ++round) {
      replica.fill(static_cast<int>(1 + world.bucket.rng().below(round < 20 ? 1 : 9)), &written);
      replica.sync();
      if (world.bucket.rng().chance(1, 8)) {
        replica.restart(false);
        replica.epoch += 1;
      }
    }
    world.set_fault(BucketFault::kNone);
    for (int pause = 0; pause < 3; ++pause) {
      world.simulation.run_for(11min);
      replica.sync();
    }
    EXPECT_EQ(replica.tiered().status().error, "") << seed;
    EXPECT_EQ(replica.read_all(), written) << seed;
    EXPECT_GT(replica.local_start(), replica.log().end_offset() - 12) << seed;
    EXPECT_EQ(world.keys(".log").size(), world.manifest().segment_count()) << seed;
  }
}

TEST(TieredLog, GivesUpNothingThatTheStoreLacks) {
  World world;
  world.config.local_retention_bytes = -2;
  Replica leader(world);
  Replica follower(world);
  Values written;
  leader.fill(55, &written);
  follower.follow(leader, Offset(55));
  ASSERT_TRUE(leader.sync());
  world.bucket.objects().erase(world.keys(".log")[1]);
  world.config.local_retention_bytes = 1;
  leader.configure();
  follower.configure();
  EXPECT_FALSE(follower.visit(false));
  EXPECT_EQ(follower.local_start(), Offset(0));
  // The leader writes the object again.
  ASSERT_TRUE(leader.visit());
  ASSERT_TRUE(follower.visit(false));
  EXPECT_GT(follower.local_start(), Offset(40));
  EXPECT_EQ(follower.read_all(), written);

  const Offset local_start = leader.local_start();
  const auto objects = std::exchange(world.bucket.objects(), {});
  leader.restart(true);
  leader.fill(30, &written);
  EXPECT_FALSE(leader.sync());
  EXPECT_TRUE(leader.tiered().status().error.starts_with("the store has no manifest"));
  EXPECT_EQ(leader.local_start(), local_start);
  EXPECT_EQ(leader.read_all().error().code, kRetriable);
  world.bucket.objects() = objects;
  world.simulation.run_for(1s);
  ASSERT_TRUE(leader.sync());
  EXPECT_EQ(leader.read_all(), written);
}

TEST(TieredLog, MendsAnObjectOfTheRightSizeBeforeItFreesItsSegments) {
  for (const bool leads : {true, false}) {
    World world;
    world.config.local_retention_bytes = -2;
    Replica leader(world);
    world.config.segment_bytes = 2700;
    Replica follower(world);
    follower.first = true;
    Values written;
    leader.fill(55, &written);
    follower.follow(leader, Offset(55));
    ASSERT_TRUE(leader.sync());
    world.spoil(world.keys(".log")[1]);
    world.config.local_retention_bytes = 1;
    Replica& replica = leads ? leader : follower;
    replica.configure();
    ASSERT_TRUE(replica.visit(leads));
    EXPECT_GT(replica.local_start(), Offset(35));
    EXPECT_EQ(replica.read_all(), written) << leads;
  }
}

TEST(TieredLog, MendsObjectsBeforeItGoesOnWhereTheStoreEnds) {
  World world;
  Replica first(world);
  Replica second(world);
  Values written;
  first.fill(23, &written);
  second.follow(first, Offset(23));
  first.fill(30, &written);
  ASSERT_TRUE(first.sync());
  world.spoil(world.keys(".log")[1]);
  second.epoch = LeaderEpoch(1);
  ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
  EXPECT_EQ(second.read_all(), written);
}

TEST(TieredLog, FindsOutWithoutWorkThatItsManifestIsLostOrTakenOver) {
  for (const bool lost : {true, false}) {
    World world;
    world.config.local_retention_bytes = -2;
    Replica replica(world);
    replica.fill(5);
    ASSERT_TRUE(replica.sync());
    replica.restart(true);
    ASSERT_TRUE(replica.visit());
    const std::int64_t sequence = world.manifest().sequence;
    world.simulation.run_for(5min);
    ASSERT_TRUE(replica.visit());
    EXPECT_EQ(world.manifest().sequence, sequence);
    EXPECT_FALSE(storage::TierAccess(replica.log()).is_loaded());
    const Archive archive = replica.tier().archive(kId, {});
    Stored stored = replica.run(archive.load()).value();
    stored.manifest.state = tier::State::kTakenOver;
    ASSERT_TRUE(replica.run(archive.commit(stored)));
    if (lost) world.bucket.objects().erase(tier::manifest_key(World::prefix()));
    world.simulation.run_for(5min);
    EXPECT_FALSE(replica.visit());
    EXPECT_FALSE(replica.tiered().status().confirmed);
    EXPECT_TRUE(replica.tiered().status().error.contains(lost ? "no manifest" : "taken over"));
  }
}

TEST(TieredLog, DeletesFromAStoreThatIsFull) {
  for (const bool takes_manifests : {true, false}) {
    World world;
    Replica replica(world);
    replica.fill(55);
    ASSERT_TRUE(replica.sync());
    ASSERT_TRUE(replica.run(replica.log().delete_records_to(Offset(55))));
    ASSERT_TRUE(replica.visit());
    world.bucket.choose_fault = [&](const auto&, auto, const std::string& key) {
      return takes_manifests && key.ends_with("manifest") ? BucketFault::kNone : BucketFault::kFull;
    };
    replica.fill(5);
    EXPECT_FALSE(replica.sync());
    ASSERT_FALSE(world.keys(".log").empty());
    world.simulation.run_for(2s);
    EXPECT_FALSE(replica.sync());
    EXPECT_TRUE(world.keys(".log").empty()) << takes_manifests;
    EXPECT_TRUE(replica.tiered().status().error.contains("cannot make room"));
  }
}

TEST(TieredLog, RefusesADamagedChunk) {
  World world;
  Replica replica(world);
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  world.spoil(world.keys(".log")[2]);
  const auto read = replica.read_all();
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, kRetriable);
  EXPECT_TRUE(replica.tiered().status().read_error.contains("checksum"));
}

TEST(TieredLog, ReadsWithoutWaitingWhenAskedTo) {
  World world;
  Replica replica(world);
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  const storage::ReadRequest request{.upto = Offset(55), .bytes_max = 500, .waits_for_tier = false};
  const base::Instant before = replica.loop().now();
  EXPECT_TRUE(replica.run(replica.log().read(request)).value().awaits_tier);
  EXPECT_LT(replica.loop().now() - before, 1ms);
  world.simulation.run_for(1s);
  // It has gone on ahead, without waiting for the first chunk.
  world.set_fault(BucketFault::kFail);
  EXPECT_EQ(replica.run(replica.log().read(request)).value().next_offset, Offset(2));
  EXPECT_EQ(replica.read_all().value().size(), 55U);
}

// KAFKA-15168
TEST(TieredLog, GoesOnWhereTheFormerLeaderEndedAndFencesIt) {
  World world;
  Replica first(world);
  world.config.segment_bytes = 2700;
  Replica second(world);
  Values written;
  first.fill(25, &written);
  ASSERT_TRUE(first.sync());
  first.fill(5, &written);
  second.follow(first, Offset(30));
  second.epoch = LeaderEpoch(1);
  second.fill(30, &written);
  ASSERT_TRUE(second.sync());
  const tier::Manifest manifest = world.manifest();
  EXPECT_FALSE(first.sync());
  EXPECT_FALSE(first.sync());
  EXPECT_EQ(world.manifest(), manifest);
  EXPECT_GT(second.local_start(), Offset(40));
  EXPECT_EQ(second.read_all(), written);
}

TEST(TieredLog, CutsWhatANewLeaderHasWrittenOver) {
  World world;
  Replica first(world);
  Replica second(world);
  Values written;
  first.fill(23, &written);
  second.follow(first, Offset(23));
  first.fill(30);
  ASSERT_TRUE(first.sync());
  second.epoch = LeaderEpoch(1);
  second.fill(60, &written);
  // It does not take the other records for its own.
  ASSERT_TRUE(second.visit(false));
  EXPECT_LE(second.local_start(), Offset(23));
  ASSERT_TRUE(second.sync());
  EXPECT_GT(second.local_start(), Offset(70));
  EXPECT_EQ(second.read_all(), written);

  // Below its local start the former leader begins anew, and must not lead as it is.
  ASSERT_TRUE(first.run(first.log().truncate_to(Offset(23))));
  EXPECT_EQ(first.log().end_offset(), Offset(0));
  EXPECT_EQ(first.tiered().look_for({}), Look::kMust);
  begin_from_store(first, second);
  first.follow(second, Offset(83));
  EXPECT_EQ(first.read_all(), written);
}

TEST(TieredLog, PrefersTheStoreToAShorterLogUnlessThatIsNewer) {
  for (const bool newer : {false, true}) {
    World world;
    Replica first(world);
    Replica second(world);
    Values written;
    first.fill(23, &written);
    second.follow(first, Offset(23));
    first.fill(30, newer ? nullptr : &written);
    ASSERT_TRUE(first.sync());
    second.epoch = LeaderEpoch(1);
    if (newer) second.fill(2, &written);
    second.epoch = LeaderEpoch(2);
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
    second.fill(30, &written);
    ASSERT_TRUE(second.sync());
    EXPECT_EQ(second.read_all(), written) << newer;
  }
}

// A cluster that has gone back to older metadata gives out its leader epochs again.
TEST(TieredLog, KeepsItsRecordsWhereTheStoreHasOthersOfTheSameEpoch) {
  for (const int count : {10, 60}) {
    World world;
    Replica first(world);
    Replica second(world);
    Values written;
    first.fill(23, &written);
    second.follow(first, Offset(23));
    first.fill(30);
    ASSERT_TRUE(first.sync());
    for (int i = 0; i < count; ++i) {
      const std::string value(130, 'n');
      written[second.append({.key = "k", .value = value}).base_offset] = value;
    }
    second.visit(false);
    EXPECT_LE(second.local_start(), Offset(23));
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kTry)));
    second.fill(30, &written);
    ASSERT_TRUE(second.sync());
    EXPECT_GT(second.local_start(), Offset(50));
    EXPECT_EQ(second.read_all(), written) << count;
    ASSERT_EQ(world.rescued().size(), 1U);
    EXPECT_EQ(world.rescued().front().start, Offset(23));
    EXPECT_EQ(world.rescued().front().end, Offset(53));
  }
}

TEST(TieredLog, TakesNoLogStartFromAnotherHistory) {
  for (const int count : {5, 60}) {
    World world;
    Replica first(world);
    Replica second(world);
    Values written;
    first.fill(23, &written);
    second.follow(first, Offset(23));
    first.fill(30);
    ASSERT_TRUE(first.run(first.log().delete_records_to(Offset(40))));
    ASSERT_TRUE(first.sync());
    for (int i = 0; i < count; ++i) {
      written[second.append({.key = "k", .value = "new"}).base_offset] = "new";
    }
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kTry)));
    ASSERT_TRUE(second.sync());
    EXPECT_EQ(second.read_all(), written) << count;
    EXPECT_EQ(world.rescued().size(), 1U);
  }
}

TEST(TieredLog, DropsNoCompactedLogForABackupThatIsDamagedOrOfAnotherHistory) {
  for (const bool damaged : {true, false}) {
    World world;
    world.config.cleanup_compact = true;
    world.config.segment_bytes = 20'000;
    Replica first(world);
    Replica second(world);
    Values written;
    first.fill(23, &written);
    second.follow(first, Offset(23));
    first.fill(30);
    ASSERT_TRUE(first.sync());
    if (damaged) world.spoil(world.keys(".log").front());
    if (!damaged) written[second.append({.key = "new", .value = "new"}).base_offset] = "new";
    second.restart(true);
    EXPECT_EQ(second.run(second.tiered().catch_up(second.facts(), Look::kTry)), !damaged);
    EXPECT_EQ(second.read_all(), written) << damaged;
  }
}

TEST(TieredLog, BeginsAndFreesNothingInAStoreThatHasLostTheMarker) {
  World world;
  Replica replica(world);
  world.bucket.objects().clear();
  EXPECT_FALSE(replica.sync());
  EXPECT_TRUE(world.bucket.objects().empty());
  world.put_marker();
  ASSERT_TRUE(replica.sync());
  world.bucket.objects().erase(tier::marker_key(kCluster));
  replica.fill(30);
  replica.sync();
  EXPECT_FALSE(replica.sync());
  EXPECT_EQ(replica.local_start(), Offset(0));
  world.put_marker();
  ASSERT_TRUE(replica.sync());
  EXPECT_GT(replica.local_start(), Offset(0));
}

TEST(TieredLog, ReadsFromAStoreThatHasBegunAnew) {
  World world;
  Replica replica(world);
  for (int i = 0; i < 10; ++i) {
    replica.fill(10);
    ASSERT_TRUE(replica.sync());
  }
  world.bucket.objects().clear();
  world.put_marker();
  const Offset start = replica.log().end_offset();
  ASSERT_TRUE(replica.run(replica.log().delete_records_to(start)));
  Values written;
  replica.fill(30, &written);
  replica.sync();
  ASSERT_TRUE(replica.sync());
  ASSERT_GT(replica.local_start(), start);
  EXPECT_EQ(replica.read_all(), written);
}

TEST(TieredLog, BeginsAFollowerWithTheProducersOfTheStore) {
  World world;
  Replica leader(world);
  Replica follower(world);
  const Record once{.value = "once", .producer = base::ProducerId(5), .sequence = 0};
  Values written{{leader.append(once).base_offset, "once"}};
  leader.fill(50, &written);
  ASSERT_TRUE(leader.sync());
  begin_from_store(follower, leader);
  EXPECT_EQ(follower.log().end_offset(), leader.local_start());
  follower.restart(false);
  follower.follow(leader, Offset(51));
  ASSERT_TRUE(follower.run(follower.log().truncate_to(leader.local_start())));
  follower.follow(leader, Offset(51));
  follower.epoch = LeaderEpoch(1);
  EXPECT_TRUE(follower.append(once).duplicate);
  EXPECT_EQ(follower.read_all(), written);
}

// KAFKA-17801
TEST(TieredLog, HidesATransactionWhoseMarkerLiesSegmentsLater) {
  World world;
  Replica replica(world);
  Values visible;
  const base::ProducerId aborts(1);
  const base::ProducerId commits(2);
  replica.fill(3, &visible);
  replica.append({.value = "no", .producer = aborts, .sequence = 0, .transactional = true});
  const Record kept{.value = "yes", .producer = commits, .sequence = 0, .transactional = true};
  visible[replica.append(kept).base_offset] = "yes";
  replica.fill(40, &visible);
  ASSERT_TRUE(replica.sync());
  EXPECT_EQ(world.manifest().end, Offset(3));
  replica.end_transaction(aborts, false);
  replica.end_transaction(commits, true);
  replica.fill(30, &visible);
  ASSERT_TRUE(replica.sync());
  ASSERT_GT(replica.local_start(), Offset(50));
  EXPECT_EQ(replica.read_all(true), visible);
  EXPECT_EQ(replica.run(replica.log().first_record_from(Offset(3))), Offset(4));
}

TEST(TieredLog, AbortsWhatWasOpenInTheManifestThatItBeginsFrom) {
  World world;
  Values visible;
  {
    Replica lost(world);
    const base::ProducerId early(1);
    const base::ProducerId late(2);
    lost.fill(25, &visible);
    lost.append({.value = "open", .producer = early, .sequence = 0, .transactional = true});
    lost.append({.value = "later", .producer = late, .sequence = 0, .transactional = true});
    lost.end_transaction(early, true);
    ASSERT_TRUE(lost.sync());
    ASSERT_EQ(world.manifest().open.size(), 1U);
  }
  world.config.fork_epoch = 1;
  Replica restored(world);
  restored.epoch = LeaderEpoch(1);
  ASSERT_EQ(restored.tiered().look_for({.forked = true}), Look::kMust);
  world.set_fault(BucketFault::kFail);
  EXPECT_FALSE(restored.run(restored.tiered().catch_up(restored.facts(), Look::kMust)));
  world.set_fault(BucketFault::kNone);
  ASSERT_TRUE(restored.run(restored.tiered().catch_up(restored.facts(), Look::kMust)));
  ASSERT_EQ(restored.log().end_offset(), Offset(27));
  restored.fill(1, &visible);
  EXPECT_EQ(restored.read_all(true), visible);
  restored.fill(40, &visible);
  ASSERT_TRUE(restored.sync());
  ASSERT_GT(restored.local_start(), Offset(50));
  EXPECT_EQ(restored.read_all(true), visible);
}

TEST(TieredLog, SearchesByTimeOnBothSides) {
  World world;
  Replica replica(world);
  for (std::int64_t i = 0; i < 100; ++i) {
    replica.append(
        {.value = std::string(130, 'v'), .time = base::Timestamp(i == 31 ? 5000 : i * 10)});
  }
  ASSERT_TRUE(replica.sync());
  storage::Log& log = replica.log();
  const auto at = [&](std::int64_t time) {
    const auto found = replica.run(log.offset_for_timestamp(base::Timestamp(time), Offset(100)));
    return found.value().value_or(storage::FoundOffset()).offset.value();
  };
  EXPECT_EQ(at(0), 0);
  EXPECT_EQ(at(171), 18);
  EXPECT_EQ(at(980), 31);
  EXPECT_EQ(at(5001), -1);
  EXPECT_EQ(replica.run(log.offset_for_max_timestamp()).value().value().offset, Offset(31));
  EXPECT_FALSE(replica.run(log.time_at(Offset(7))));
  world.simulation.run_for(1s);
  EXPECT_EQ(replica.run(log.time_at(Offset(7))), base::Timestamp(70));
  ASSERT_TRUE(replica.run(log.delete_records_to(Offset(45))));
  EXPECT_EQ(at(0), 45);
  EXPECT_EQ(at(985), 99);
  EXPECT_EQ(replica.run(log.offset_for_max_timestamp()).value().value().offset, Offset(99));
}

TEST(TieredLog, ExpiresAndCutsAcrossPages) {
  World world;
  world.config.segment_bytes = 250;
  Replica replica(world);
  Values written;
  replica.fill(450, &written);
  ASSERT_TRUE(replica.sync());
  ASSERT_EQ(world.manifest().pages.size(), 3U);
  EXPECT_EQ(replica.read_all(), written);

  world.config.retention_bytes = static_cast<std::int64_t>(world.manifest().bytes() / 450 * 300);
  ASSERT_TRUE(replica.visit());
  EXPECT_EQ(replica.log().log_start_offset(), Offset(150));
  ASSERT_TRUE(replica.run(replica.tiered().cut_back(replica.facts(), Offset(200))));
  EXPECT_EQ(replica.log().end_offset(), Offset(200));
  written.erase(written.find(Offset(200)), written.end());
  replica.epoch = LeaderEpoch(1);
  replica.fill(5, &written);
  world.simulation.run_for(2s);
  ASSERT_TRUE(replica.sync());
  EXPECT_EQ(replica.read_all(), from(written, Offset(150)));
  EXPECT_EQ(world.keys(".log").size(), 55U);
  EXPECT_EQ(world.keys(".page").size(), 0U);

  const Archive archive = replica.tier().archive(kId, {});
  ASSERT_TRUE(replica.run(archive.erase()));
  EXPECT_EQ(world.bucket.objects().size(), 2U);  // the marker and the manifest
  replica.fill(1);
  EXPECT_FALSE(replica.sync());
  EXPECT_EQ(world.manifest().state, tier::State::kDeleted);
}

TEST(TieredLog, MergesWhatEachSyncHasCopied) {
  World world;
  world.config.segment_bytes = 20'000;
  world.config.local_retention_time = 1ms;
  Replica replica(world);
  Values written;
  for (int i = 0; i < 66; ++i) {
    replica.fill(1, &written);
    world.simulation.run_for(5min);
    ASSERT_TRUE(replica.visit());
    EXPECT_EQ(replica.local_start(), replica.log().end_offset());
  }
  EXPECT_EQ(world.keys(".log").size(), 3U);
  EXPECT_EQ(replica.read_all(), written);
}

TEST(TieredLog, CopiesAndExpiresALogThatStaysUnloaded) {
  World world;
  world.config.local_retention_bytes = -2;
  Replica replica(world);
  replica.fill(55);
  replica.restart(true);
  ASSERT_TRUE(replica.visit());
  EXPECT_EQ(world.manifest().end, Offset(55));
  EXPECT_FALSE(storage::TierAccess(replica.log()).is_loaded());
  replica.restart(true);
  const std::int64_t sequence = world.manifest().sequence;
  ASSERT_TRUE(replica.visit());
  EXPECT_TRUE(replica.tiered().status().confirmed);
  EXPECT_EQ(world.manifest().sequence, sequence);
  world.config.retention_time = 1s;
  world.simulation.run_for(2s);
  ASSERT_TRUE(replica.visit());
  EXPECT_EQ(replica.log().log_start_offset(), Offset(55));
}

TEST(TieredLog, ServesLostSegmentsFromTheStore) {
  World world;
  world.config.local_retention_bytes = -2;
  Replica replica(world);
  Values written;
  replica.fill(55, &written);
  ASSERT_TRUE(replica.sync());
  replica.restart(true);
  ASSERT_TRUE(replica.run(replica.loop().disk().remove_tree(replica.log().path())));
  replica.restart(true);
  replica.epoch = LeaderEpoch(1);
  const Look look = replica.tiered().look_for({});
  ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), look)));
  EXPECT_EQ(replica.read_all(), written);
  replica.fill(25, &written);
  ASSERT_TRUE(replica.sync());
  EXPECT_EQ(replica.read_all(), written);
}

TEST(TieredLog, BringsNoDeletedKeyBackFromABackupThatWasBehind) {
  World world;
  world.config.cleanup_compact = true;
  world.config.cleanup_delete = false;
  world.config.delete_retention = 1s;
  world.config.min_cleanable_dirty_ratio = 0.01;
  Values written;
  {
    Replica replica(world);
    replica.append({.key = "gone", .value = "old"});
    ASSERT_TRUE(replica.sync());
    replica.append({.key = "gone", .value = std::nullopt});
    for (int round = 0; round < 4; ++round) {
      replica.fill(25);
      world.simulation.run_for(2min);
    }
    ASSERT_GT(replica.log().compaction_marks().purged_upto, Offset(1));
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(replica.local_start(), Offset(0));
    written = replica.read_all().value();
  }
  Replica restored(world);
  restored.epoch = LeaderEpoch(1);
  ASSERT_TRUE(restored.run(restored.tiered().catch_up(restored.facts(), Look::kMust)));
  world.set_fault(BucketFault::kFail);
  EXPECT_FALSE(written.contains(Offset(0)));
  EXPECT_EQ(restored.read_all(), written);
}

TEST(TieredLog, KeepsObjectsWhoseManifestIsLostWithTheDisk) {
  World world;
  Values written;
  {
    Replica lost(world);
    lost.fill(55, &written);
    ASSERT_TRUE(lost.sync());
  }
  auto manifest = world.bucket.objects().extract(tier::manifest_key(World::prefix()));
  const std::vector<std::string> keys = world.keys("");
  Replica replica(world);
  replica.epoch = LeaderEpoch(1);
  EXPECT_FALSE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kTry)));
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(replica.visit());
    world.simulation.run_for(11min);
  }
  EXPECT_TRUE(replica.tiered().status().error.contains("but no manifest"));
  ASSERT_EQ(world.keys(""), keys);
  world.bucket.objects().insert(std::move(manifest));
  ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kMust)));
  EXPECT_EQ(replica.read_all(), written);
}

TEST(TieredLog, KeepsObjectsThatAnOlderManifestLacksWhenTheDiskIsLostToo) {
  for (const int count : {0, 60}) {
    World world;
    const std::string key = tier::manifest_key(World::prefix());
    {
      Replica lost(world);
      lost.fill(20);
      ASSERT_TRUE(lost.sync());
      const sim::Bucket::Stored older = world.bucket.objects().at(key);
      lost.fill(30);
      ASSERT_TRUE(lost.sync());
      world.bucket.objects().at(key) = older;
    }
    const std::vector<std::string> keys = world.keys(".log");
    Replica replica(world);
    replica.epoch = LeaderEpoch(1);
    ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kMust)));
    replica.fill(count);
    ASSERT_TRUE(replica.sync());
    world.simulation.run_for(11min);
    ASSERT_TRUE(replica.visit());
    EXPECT_TRUE(std::ranges::includes(world.keys(".log"), keys)) << count;
  }
}

TEST(TieredLog, MendsACompactedLogFromItsBackupInsteadOfReplacingThat) {
  for (const bool backup_is_whole : {true, false}) {
    World world;
    world.config.cleanup_compact = true;
    world.config.cleanup_delete = false;
    world.config.min_cleanable_dirty_ratio = 0.01;
    Replica replica(world);
    replica.append({.key = "precious", .value = "only once"});
    replica.fill(3);
    ASSERT_TRUE(replica.sync());
    const tier::Segment first = world.manifest().segments.front();
    replica.restart(true);
    replica.run(spoil_first_batch(&replica.loop().disk(), replica.log().path()));
    ASSERT_FALSE(replica.read_all().value().contains(Offset(0)));
    replica.fill(40);
    world.simulation.run_for(11min);
    ASSERT_GT(replica.log().cleaned_upto(), Offset(4));
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(world.manifest().segments.front(), first);
    EXPECT_EQ(world.manifest().end, Offset(44));
    EXPECT_TRUE(replica.tiered().status().error.contains("has lost records"));

    const Offset newest = replica.append({.key = "new", .value = "not copied"}).base_offset;
    if (!backup_is_whole) world.bucket.objects().erase(world.keys(".log").front());
    replica.restart(true);
    ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kTry)));
    Values values = replica.read_all().value();
    EXPECT_EQ(values[Offset(0)], backup_is_whole ? "only once" : "");
    EXPECT_EQ(values[newest], "not copied");
    ASSERT_TRUE(replica.sync());
    EXPECT_EQ(replica.tiered().status().error.empty(), backup_is_whole);
  }
}

TEST(TieredLog, MendsTheLastReplicaOfACompactedLogOrSetsItsBackupAside) {
  for (const bool mendable : {true, false}) {
    World world;
    world.config.cleanup_compact = true;
    Replica replica(world);
    replica.last_hope = true;
    replica.append({.key = "precious", .value = "only once"});
    replica.fill(3);
    ASSERT_TRUE(replica.sync());
    replica.append({.key = "new",
                    .value = "not copied",
                    .producer = base::ProducerId(1),
                    .sequence = 0,
                    .transactional = !mendable});
    replica.restart(true);
    replica.run(spoil_first_batch(&replica.loop().disk(), replica.log().path()));
    ASSERT_FALSE(replica.read_all().value().contains(Offset(0)));
    replica.epoch = LeaderEpoch(1);
    ASSERT_TRUE(replica.run(replica.tiered().catch_up(replica.facts(), Look::kMust)));
    Values values = replica.read_all().value();
    EXPECT_EQ(values[Offset(0)], mendable ? "only once" : "");
    EXPECT_EQ(values[Offset(4)], "not copied");
    ASSERT_EQ(world.rescued().size(), mendable ? 0U : 1U);
    if (!mendable) EXPECT_EQ(world.rescued().front().bytes(), world.manifest().bytes());
  }
}

TEST(TieredLog, ReportsAGapBetweenTheManifestAndItsLocalStart) {
  World world;
  Replica replica(world);
  replica.fill(55);
  ASSERT_TRUE(replica.sync());
  replica.fill(30);
  ASSERT_TRUE(replica.run(storage::TierAccess(replica.log()).offload(Offset(70), {})));
  EXPECT_FALSE(replica.sync());
  EXPECT_TRUE(replica.tiered().status().error.contains("offset 55"));
}

TEST(TieredLog, DeletesItsObjectsWhenTurnedOffAndBeginsAgain) {
  World world;
  Replica replica(world);
  Values written;
  replica.fill(55, &written);
  ASSERT_TRUE(replica.sync());
  const Offset local_start = replica.local_start();
  world.config.remote_storage = false;
  world.config.remote_delete_on_disable = true;
  replica.configure();
  EXPECT_EQ(replica.log().log_start_offset(), local_start);
  ASSERT_TRUE(replica.visit());
  EXPECT_EQ(world.bucket.objects().size(), 2U);  // the marker and the manifest
  world.config.remote_storage = true;
  replica.configure();
  replica.fill(30, &written);
  ASSERT_TRUE(replica.sync());
  replica.restart(false);
  EXPECT_GT(replica.local_start(), local_start);
  EXPECT_EQ(replica.read_all(), from(written, local_start));
}

}  // namespace
}  // namespace moldau::tiering::testing
