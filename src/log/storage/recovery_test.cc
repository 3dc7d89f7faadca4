// What a start has to find out about the crash before it: names that may not be durable, files that
// are damaged, ends that were cut off.
#include <algorithm>
#include <string>
#include <tuple>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

void put_file(World& world, const std::string& name, std::string content) {
  world
      .run(0, rt::write_file_atomically(world.node->disk(), std::string(kPath) + "/" + name,
                                        base::SharedBytes::copy_of(content)))
      .value();
}

// The process that made the directory died before it synced anything. The next one must not rely on
// partition.metadata being on the disk: without it the log is nobody's.
TEST(Recovery, TheDirectoryOfAKilledProcessIsMadeDurable) {
  int made = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().store.in_place_bytes = 1;
    world.start();
    Log* log = world.open("t");
    ASSERT_TRUE(world.append(*log, {}).has_value());
    world.simulation.run_for(std::chrono::microseconds(seed * 5));
    world.crash(sim::CrashKind::kProcess);
    if (!world.file("t-0/partition.metadata").starts_with("version")) continue;
    ++made;
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    const Offset before = log->end_offset();
    fill(world, *log, 1);
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), before + 1);
  }
  EXPECT_GT(made, 10);
}

// As Apache Kafka before 3.7 leaves it. Whoever looks at the directory and refuses it changes
// nothing.
TEST(Recovery, ADirectoryWithoutAnIdGetsOneForGood) {
  World world(1);
  const std::string without = "version=1\ncluster.id=" + std::string(kClusterId) + "\nnode.id=1\n";
  put_file(world, "meta.properties", without);
  world.storage = world.run(0, Storage::open(world.node->loops(), world.options())).value();
  EXPECT_EQ(world.file("meta.properties"), without);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  const base::DirectoryId id = world.storage->directories()[0]->id();
  world.crash(sim::CrashKind::kPower);
  world.start();
  EXPECT_EQ(world.storage->directories()[0]->id(), id);
}

TEST(Recovery, EpochsThatAreDamagedAreTakenFromAllSegments) {
  for (const bool clean : {false, true}) {
    SCOPED_TRACE(clean);
    World world(60);
    world.start();
    Log* log = world.open("t", 0, {.segment_bytes = 1'000});
    for (int epoch = 1; epoch <= 3; ++epoch) fill(world, *log, 30, LeaderEpoch(epoch));
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    world.simulation.run_for(61s);  // The recovery point is in the checkpoint.
    if (clean) {
      ASSERT_TRUE(world.stop().has_value());
    } else {
      world.crash(sim::CrashKind::kProcess);
    }
    put_file(world, "t-0/leader-epoch-checkpoint", "0\n7\nnonsense");
    world.start();
    log = world.open("t", 0, {.segment_bytes = 1'000});
    ASSERT_NE(log, nullptr);
    for (int epoch = 1; epoch <= 3; ++epoch) {
      EXPECT_EQ(log->end_offset_for_epoch(LeaderEpoch(epoch)).end_offset, Offset(30 * epoch));
    }
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    EXPECT_EQ(world.file("t-0/leader-epoch-checkpoint"), "0\n3\n1 0\n2 30\n3 60\n");
  }
}

// A start after a crash reads what lies behind the recovery points: it must not be the load of a
// whole minute, which is their interval.
TEST(Recovery, UnderLoadRecoveryPointsAreWrittenBeforeTheirInterval) {
  World world(61);
  world.options().store.in_place_bytes = 1;
  world.options().store.recovery_point_bytes = 50'000;
  world.start();
  Log* log = world.open("t");
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(world.append(*log, {.value_bytes = 10'000}).has_value());
    ASSERT_TRUE(world.durable(*log).has_value());
    world.simulation.run_for(100ms);
  }
  const std::string points = world.checkpoint("recovery-point-offset-checkpoint");
  ASSERT_TRUE(points.starts_with("t 0 ")) << points;
  // Once a second and ten batches a second.
  EXPECT_GE(std::stoi(points.substr(4)), 80) << points;
  world.crash(sim::CrashKind::kProcess);
  world.start();
  EXPECT_EQ(world.open("t")->end_offset(), Offset(100));
}

// A cut that is not durable may come back behind records that were appended since.
TEST(Recovery, ACutAtTheVeryFrontIsDurable) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t");
    fill(world, *log, 3);
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    world.crash(sim::CrashKind::kProcess);
    std::string bytes = world.file("t-0/00000000000000000000.log");
    bytes[70] ^= '\1';
    put_file(world, "t-0/00000000000000000000.log", bytes);
    std::ignore = world.run(0, world.node->disk().remove("/data/moldau.journal"));
    world.start();
    EXPECT_EQ(world.open("t")->end_offset(), Offset(0));
    world.crash(sim::CrashKind::kPower);
    ASSERT_EQ(world.file("t-0/00000000000000000000.log"), "");
  }
}

// A start synced the files of each log before it served it, although the journal has what they may
// lack: with thousands of partitions that took half a minute.
TEST(Recovery, DoesNotWaitForSyncsOfWhatTheJournalHas) {
  World world(70);
  world.start();
  world.simulation.run_for(2s);  // The journal gets ready.
  fill(world, *world.open("t"), 20);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  world.node->disk_options().sync = {.low = 100ms, .high = 100ms};
  const base::Instant before = world.simulation.now();
  Log* log = world.open("t");
  EXPECT_LT(world.simulation.now() - before, 100ms);
  EXPECT_EQ(log->durable_end(), Offset(20));
  EXPECT_EQ(log->recovery_point(), Offset(0)) << "the next start has to look there again";
  world.simulation.run_for(10s);
  EXPECT_EQ(log->recovery_point(), Offset(20)) << "the journal has its region back";
}

// Whatever comes next, and whenever: the journal is all that has these records for certain.
TEST(Recovery, LosesNothingThatOnlyTheJournalHasWhenPowerGoes) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    world.simulation.run_for(2s);
    fill(world, *world.open("t"), 10);
    world.crash(sim::CrashKind::kProcess);
    world.start();
    Log* log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(10));
    if (seed % 2 == 0) fill(world, *log, 5);
    const Offset end = log->end_offset();
    world.simulation.run_for(
        std::chrono::milliseconds(seed * 50));  // The region is free meanwhile.
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), end);
  }
}

struct Truncation {
  static rt::Task<> of(Log& log) { std::ignore = co_await log.truncate_to(Offset(5)); }
};

// Nor may what was being cut off come back behind records that were appended since.
TEST(Recovery, MakesATruncationDurableThatACrashCutShort) {
  int cut = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    Log* log = world.open("t");
    fill(world, *log, 10);
    world.crash_during(Truncation::of(*log), std::chrono::microseconds(seed * 100),
                       sim::CrashKind::kProcess);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    cut += log->end_offset() == Offset(5) ? 1 : 0;
    fill(world, *log, 3, LeaderEpoch(1));
    const Offset end = log->end_offset();
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), end);
  }
  EXPECT_GT(cut, 10);
}

// The truncation had lowered the recovery point, and the log ended there: a start took all of it
// for synced.
TEST(Recovery, MakesACutAtTheRecoveryPointDurableBeforeTheNextAppend) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    Log* log = world.open("t");
    fill(world, *log, 10);
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    world.node->disk_faults().odd_path = "/t-0/00000000000000000000.log";
    world.node->disk_faults().odd_sync_lag = 10s;
    // The file is shorter, and its sync under way.
    world.crash_during(Truncation::of(*log), 5s, sim::CrashKind::kProcess);
    world.node->disk_faults() = {};
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(5));
    fill(world, *log, 3, LeaderEpoch(1));
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(8));
  }
}

// Nor does it when the start that cut something off is killed before it has synced that. The next
// one found nothing to cut, and the journal had the log's tail.
TEST(Recovery, MakesDurableWhatAKilledStartCutOff) {
  struct Opening {
    static rt::Task<> of(World& world) {
      const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                         .topic_id = base::TopicId(uuid(100)),
                         .options = {}};
      DataDirectory& directory = **world.storage->place(spec);
      std::ignore = co_await world.storage->store(0).open(directory, spec, nullptr);
    }
  };
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    Log* log = world.open("t");
    fill(world, *log, 10);
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    world.crash(sim::CrashKind::kProcess);
    // What a power loss leaves of a roll: the next segment's name, and nothing of what was between.
    put_file(world, "t-0/00000000000000000012.log", "");
    world.start();
    world.node->disk_faults().odd_path = "/t-0/00000000000000000000.log";
    world.node->disk_faults().odd_sync_lag = 10s;
    // The name is gone, and the log's sync under way.
    world.crash_during(Opening::of(world), 1s, sim::CrashKind::kProcess);
    world.node->disk_faults() = {};
    ASSERT_EQ(std::ranges::count(world.list("t-0"), "00000000000000000012.log"), 0);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(10));
    fill(world, *log, 5);
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(15));
  }
}

}  // namespace
}  // namespace moldau::storage
