// Deleted records leave the journal, and no other record goes with them.
#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

// The journal has the records of two logs in turns, in several regions.
struct WithSecrets {
  explicit WithSecrets(std::uint64_t seed, base::Milliseconds64 delete_delay = 60s) : world(seed) {
    world.start();
    LogOptions options;
    options.file_delete_delay = delete_delay;
    secrets = world.open("secrets", 0, options, 101);
    other = world.open("other");
    world.simulation.run_for(2s);
    for (int i = 0; i < 20; ++i) {
      const std::string text = std::string(5'000, '.') + "diagnosis";
      EXPECT_TRUE(world.append(*secrets, {.timestamp = now_of(world), .text = text}).has_value());
      EXPECT_TRUE(world.durable(*secrets).has_value());
      fill(world, *other, 1);
    }
    EXPECT_TRUE(in_journal());
  }
  bool in_journal() { return world.file("moldau.journal").contains("diagnosis"); }
  void remove() { EXPECT_TRUE(world.run(0, world.storage->store(0).remove(*secrets)).has_value()); }

  World world;
  Log* secrets;
  Log* other;
};

rt::Task<> append_without_end(World* world, Log* log, Offset* acknowledged) {
  while (world->append(*log, {.timestamp = now_of(*world)}) &&
         co_await log->wait_durable(log->end_offset())) {
    *acknowledged = log->end_offset();
  }
}

// Guards: deletion, crash
TEST(JournalWipe, FollowsARemovalAndDeleteRecords) {
  for (const bool removes : {true, false}) {
    WithSecrets filled(1);
    World& world = filled.world;
    if (removes) {
      filled.remove();
    } else {
      filled.secrets->set_high_watermark(Offset(20));
      ASSERT_TRUE(world.run(0, filled.secrets->delete_records_to(Offset(20))).has_value());
    }
    world.simulation.run_for(60s);
    EXPECT_TRUE(world.storage->owed_deletions().empty());
    world.crash(sim::CrashKind::kPower);
    EXPECT_FALSE(filled.in_journal()) << removes;
  }
}

TEST(JournalWipe, ComesBeforeACleanStopEnds) {
  WithSecrets filled(2);
  filled.remove();
  ASSERT_TRUE(filled.world.stop().has_value());
  EXPECT_FALSE(filled.in_journal());
}

TEST(JournalWipe, IsOwedByTheNextStartAlsoWithoutAJournalOfItsOwn) {
  for (const LogSync sync : {LogSync::kAck, LogSync::kOs}) {
    WithSecrets filled(3);
    World& world = filled.world;
    filled.remove();
    world.crash(sim::CrashKind::kPower);
    ASSERT_TRUE(filled.in_journal());
    world.options().sync = sync;
    world.start();
    world.simulation.run_for(10s);
    world.crash(sim::CrashKind::kPower);
    EXPECT_FALSE(filled.in_journal());
    world.start();
    expect_dense(world, *world.open("other"), Offset(0), Offset(20));
  }
}

TEST(JournalWipe, KeepsAllThatIsAcknowledgedThroughAPowerLossAtAnyStep) {
  int cut_short = 0;
  int ended = 0;
  for (std::uint64_t seed = 1; seed <= 80; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    WithSecrets filled(seed, 0s);
    World& world = filled.world;
    const base::Instant begins = world.simulation.now() + 1s;
    filled.remove();
    world.simulation.run_for(begins - 5ms - world.simulation.now());
    const std::uint64_t in_place = world.storage->store(0).stats().in_place_bytes;
    Offset acknowledged(20);
    const auto meanwhile = [&] {
      world.simulation.run_for(5ms + std::chrono::microseconds(seed * seed * 30));
      EXPECT_EQ(world.storage->store(0).stats().in_place_bytes, in_place) << "it refused a round";
    };
    world.crash_during(append_without_end(&world, filled.other, &acknowledged), meanwhile,
                       sim::CrashKind::kPower);
    ++(world.marks("journal wiped") == 0 ? cut_short : ended);
    world.start();
    Log* other = world.open("other");
    ASSERT_GE(other->end_offset(), acknowledged);
    expect_dense(world, *other, Offset(0), other->end_offset());
    EXPECT_EQ(world.marks("journal damaged"), 0U);
    world.simulation.run_for(10s);
    EXPECT_FALSE(filled.in_journal());
    EXPECT_TRUE(world.list("secrets-0").empty());
  }
  EXPECT_GT(cut_short, 10);
  EXPECT_GT(ended, 10);
}

TEST(JournalWipe, IsReportedWhileItIsLate) {
  WithSecrets filled(4);
  World& world = filled.world;
  filled.remove();
  world.node->disk_faults().odd_path = "moldau.journal";
  world.node->disk_faults().odd_write_lag = 50s;
  world.simulation.run_for(61s);
  ASSERT_EQ(world.storage->owed_deletions().size(), 1U);
  EXPECT_EQ(world.storage->owed_deletions().front().path, "/data/moldau.journal");
  world.node->disk_faults() = {};
  world.simulation.run_for(60s);
  EXPECT_TRUE(world.storage->owed_deletions().empty());
  EXPECT_FALSE(filled.in_journal());
}

}  // namespace
}  // namespace moldau::storage
