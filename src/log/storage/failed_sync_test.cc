// A sync that fails leaves bytes that reads show and the disk does not have. The next process must
// not take them for durable: once a later power loss has taken them, whatever was acknowledged is
// there all the same.
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::uint64_t kFailedSyncSeeds = 20;

// From now on no sync of files with this in their path works.
void fail_syncs_of(World& world, std::string path) {
  world.node->disk_faults().odd_path = std::move(path);
  world.node->disk_faults().odd_sync_fails = true;
}

// The disk is well again; the page cache is that of the process before.
void restart(World& world, sim::CrashKind kind) {
  world.node->disk_faults() = {};
  world.crash(kind);
  world.start();
}

class JournaledFile : public ::testing::TestWithParam<std::string> {};

INSTANTIATE_TEST_SUITE_P(Files, JournaledFile,
                         ::testing::Values("/t-0/00000000000000000000.log",
                                           "/t-0/partition.metadata"),
                         [](const auto& info) { return info.index == 0 ? "Segment" : "Metadata"; });

// The journal had what was acknowledged, and gave it up when all of it seemed to be in its place.
TEST_P(JournaledFile, IsWrittenAnewBeforeTheJournalLetsGo) {
  for (std::uint64_t seed = 1; seed <= kFailedSyncSeeds; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
    fill(world, *log, 20);
    ASSERT_GT(world.storage->store(0).stats().journaled_bytes, 0U);
    fail_syncs_of(world, GetParam());
    ASSERT_FALSE(world.run(0, log->flush()).has_value());
    const std::uint64_t recycled = world.marks("journal region recycled");
    restart(world, sim::CrashKind::kProcess);
    ASSERT_NE(world.open("t"), nullptr);
    world.simulation.run_for(5s);
    ASSERT_GT(world.marks("journal region recycled"), recycled) << "the journal still has it all";
    restart(world, sim::CrashKind::kPower);
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(20));
  }
}

// Nobody was told of the records whose sync failed, but they are served after the restart, and what
// is acknowledged later lies behind them.
TEST(FailedSync, WhatIsAppendedBehindItIsNotLostWithIt) {
  for (std::uint64_t seed = 1; seed <= kFailedSyncSeeds; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().store.in_place_bytes = 1;
    world.start();
    Log* log = world.open("t");
    fill(world, *log, 3);
    fail_syncs_of(world, "/t-0/00000000000000000000.log");
    ASSERT_TRUE(world.append(*log, {.text = "0:3"}).has_value());
    ASSERT_FALSE(world.durable(*log).has_value());
    restart(world, sim::CrashKind::kProcess);
    log = world.open("t");
    ASSERT_EQ(log->end_offset(), Offset(4));
    fill(world, *log, 3);
    restart(world, sim::CrashKind::kPower);
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(7));
  }
}

// The same of a round of the journal: what is served after the restart hangs on its entries.
TEST(FailedSync, OfTheJournalLosesNothingThatIsServedAfterwards) {
  for (std::uint64_t seed = 1; seed <= 2 * kFailedSyncSeeds; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
    fill(world, *log, 3);
    fail_syncs_of(world, std::string(kPath));  // Of the log's file, too, which is tried next.
    ASSERT_TRUE(world.append(*log, {.text = "0:3"}).has_value());
    ASSERT_FALSE(world.durable(*log).has_value());
    restart(world, sim::CrashKind::kProcess);
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(4));
    fill(world, *log, 3);
    restart(world, sim::CrashKind::kPower);
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(7));
  }
}

// It has neither journal nor recovery point.
TEST(FailedSync, OfTheMetadataLogTakesNothingThatCameLater) {
  const auto open = [](World& world) {
    Log* log = world.run(0, world.storage->open_metadata_log({}, nullptr)).value();
    EXPECT_TRUE(world.run(0, log->prepare()).has_value());
    return log;
  };
  for (std::uint64_t seed = 1; seed <= kFailedSyncSeeds; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = open(world);
    fill(world, *log, 3, LeaderEpoch(1));
    fail_syncs_of(world, "/__cluster_metadata-0/00000000000000000000.log");
    ASSERT_TRUE(world.append(*log, {.text = "1:3"}, LeaderEpoch(1)).has_value());
    ASSERT_FALSE(world.durable(*log).has_value());
    restart(world, sim::CrashKind::kProcess);
    log = open(world);
    ASSERT_EQ(log->end_offset(), Offset(4));
    fill(world, *log, 3, LeaderEpoch(2));
    restart(world, sim::CrashKind::kPower);
    expect_dense(world, *open(world), Offset(0), Offset(7));
  }
}

// The kernel tells of it once: whoever syncs the same file later must not free what has the only
// copy.
TEST(FailedSync, OfWhatAReplayWroteKeepsTheJournal) {
  World world(31);
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);
  fill(world, *log, 20);
  world.crash(sim::CrashKind::kProcess);
  world.storage = world.run(0, Storage::open(world.node->loops(), world.options())).value();
  ASSERT_TRUE(world
                  .run(0, world.storage->recover({.latest_registration = world.registration,
                                                  .quorum_epoch = world.quorum_epoch,
                                                  .incarnation = uuid(5)}))
                  .has_value());
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100)),
                     .options = {}};
  fail_syncs_of(world, "/t-0/00000000000000000000.log");
  DataDirectory& directory = **world.storage->place(spec);
  const auto opened = world.run(0, world.storage->store(0).open(directory, spec, nullptr));
  ASSERT_TRUE(opened.has_value()) << "the journal has what it needs";
  EXPECT_EQ((*opened)->end_offset(), Offset(20));
  const std::uint64_t recycled = world.marks("journal region recycled");
  world.storage->start();  // From now on the journal wants its regions back.
  world.simulation.run_for(5s);
  EXPECT_NE((*opened)->failure(), nullptr);
  world.node->disk_faults() = {};
  world.simulation.run_for(5s);
  EXPECT_EQ(world.marks("journal region recycled"), recycled);
  restart(world, sim::CrashKind::kPower);
  log = world.open("t");
  ASSERT_NE(log, nullptr);
  expect_dense(world, *log, Offset(0), Offset(20));
}

// Regression: the kernel tells one task of it. Another one that syncs the same file before the
// first has run freed the only copy.
TEST(FailedSync, ThatNobodyHasHeardOfYetKeepsTheJournal) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().store.in_place_bytes = 8'000;
    world.start();
    const LogOptions options{.segment_bytes = 20'000};
    Log* log = world.open("t", 0, options);
    Log* other = world.open("u", 0, {}, 101);
    world.simulation.run_for(2s);
    fill(world, *log, 20);
    // One round writes to two segments: the first one's sync fails at once, and the other one takes
    // its time.
    sim::DiskFaults& faults = world.node->disk_faults();
    faults.error_path = "/t-0/00000000000000000000.log";
    faults.failing_syncs = 1;
    faults.odd_path = "/t-0/00000000000000000021.log";
    faults.odd_sync_lag = 60s;
    for (const std::size_t bytes : {9'000U, 15'000U}) {
      ASSERT_TRUE(world.append(*log, {.value_bytes = bytes}).has_value());
    }
    world.simulation.run_for(1s);
    ASSERT_EQ(faults.failing_syncs, 0U);
    ASSERT_EQ(log->failure(), nullptr) << "nobody has heard";
    // The journal wants its oldest region back.
    for (int i = 0; i < 200; ++i) {
      ASSERT_TRUE(world.append(*other, {.value_bytes = 4'000}).has_value());
      ASSERT_TRUE(world.durable(*other).has_value());
    }
    world.simulation.run_for(2min);
    ASSERT_NE(log->failure(), nullptr);
    restart(world, sim::CrashKind::kPower);
    log = world.open("t", 0, options);
    ASSERT_NE(log, nullptr);
    EXPECT_GE(log->end_offset(), Offset(20));
    const auto values = world.read_all(*log);
    for (int i = 0; i < 20; ++i) {
      const auto found = values.find(Offset(i));
      ASSERT_TRUE(found != values.end()) << "offset " << i << " is lost";
      EXPECT_EQ(found->second, "0:" + std::to_string(i));
    }
  }
}

}  // namespace
}  // namespace moldau::storage
