// flush.messages and flush.ms, where nothing else syncs a log: with moldau.log.sync=os.
#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::uint64_t kPowerLosses = 20;

// What is there after one, at the least, of the same records in many worlds. `before` may wait or
// change something first.
Offset kept_of_ten(LogOptions options, void (*before)(World&, Log&) = nullptr) {
  options.sync = LogSync::kOs;
  Offset least(10);
  for (std::uint64_t seed = 1; seed <= kPowerLosses; ++seed) {
    World world(seed);
    world.options().sync = LogSync::kOs;
    world.start();
    Log* log = world.open("t", 0, options);
    for (int i = 0; i < 10; ++i) fill(world, *log, 1);
    if (before != nullptr) before(world, *log);
    world.crash(sim::CrashKind::kPower);
    world.start();
    world.sets_aside = true;  // The power took the topic's id, too.
    log = world.open("t", 0, options);
    least = std::min(least, log->end_offset());
  }
  return least;
}

TEST(Flush, WithoutItAPowerLossMayTakeWhatWasAnswered) { EXPECT_LT(kept_of_ten({}), Offset(10)); }

TEST(Flush, EachSoManyRecordsAreSyncedBeforeTheyCount) {
  EXPECT_EQ(kept_of_ten({.flush_messages = 1}), Offset(10));
  const Offset kept = kept_of_ten({.flush_messages = 4});
  EXPECT_GE(kept, Offset(8));
  EXPECT_LT(kept, Offset(10));
}

TEST(Flush, WhatWaitsIsSyncedInTime) {
  const auto wait = [](World& world, Log& /*log*/) { world.simulation.run_for(2s); };
  EXPECT_EQ(kept_of_ten({.flush_interval = base::Milliseconds64(1'000)}, wait), Offset(10));
  EXPECT_LT(kept_of_ten({.flush_interval = base::Milliseconds64(5'000)}, wait), Offset(10));
}

TEST(Flush, AnotherTimeHoldsForWhatWasWrittenBefore) {
  const auto change = [](World& world, Log& log) {
    world.simulation.run_for(2s);
    log.set_options({.flush_interval = base::Milliseconds64(1'000)});
    world.simulation.run_for(1s);
  };
  EXPECT_EQ(kept_of_ten({}, change), Offset(10));
}

}  // namespace
}  // namespace moldau::storage
