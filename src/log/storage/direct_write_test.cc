// Bytes in place that go past the page cache: when they do, and that nothing is lost by it.
#include <limits>
#include <string>

#include <gtest/gtest.h>

#include "rt/disk.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::size_t kLargeBytes = 30'000;
constexpr std::size_t kSmallBytes = 1'000;
constexpr std::string_view kLog = "/data/t-0/00000000000000000000.log";

// Of 20 kB and more a batch goes in place; a log of 50 kB is no small one.
StorageOptions in_place() {
  StorageOptions options;
  options.store.in_place_bytes = 20'000;
  options.store.space_ahead_from = 50'000;
  options.store.tail_cache_bytes_max = 20'000;
  return options;
}

struct Direct : ::testing::Test {
  Direct() { restart(); }
  void restart() {
    world.start();
    log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
  }
  void append(std::size_t value_bytes, int count = 1) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(world.append(*log, {.value_bytes = value_bytes}).has_value());
      ASSERT_TRUE(world.durable(*log).has_value());
    }
  }
  // What an append of this size writes past the page cache.
  std::uint64_t direct_bytes_of(std::size_t value_bytes) {
    const std::uint64_t before = world.storage->store(0).stats().direct_bytes;
    append(value_bytes);
    return world.storage->store(0).stats().direct_bytes - before;
  }
  std::uint64_t size_on_disk() {
    return world.run(0, world.node->disk().info(std::string(kLog))).value().size;
  }
  World world{1, in_place()};
  Log* log = nullptr;
};

TEST_F(Direct, ASmallLogIsAsLongAsWhatItHas) {
  EXPECT_EQ(direct_bytes_of(kLargeBytes), 0U);
  EXPECT_EQ(size_on_disk(), log->size_bytes());
}

TEST_F(Direct, ALargeOneEndsWithABlockUntilACleanStop) {
  append(kLargeBytes, 2);
  EXPECT_GT(direct_bytes_of(kLargeBytes), kLargeBytes);
  const std::uint64_t bytes = log->size_bytes();
  EXPECT_GT(size_on_disk(), bytes);
  EXPECT_EQ(size_on_disk() % rt::kDirectBlockBytes, 0U);
  ASSERT_TRUE(world.stop().has_value());
  EXPECT_EQ(size_on_disk(), bytes);
}

TEST_F(Direct, WhatIsBeforeItIsDurableFirst) {
  append(kLargeBytes, 3);
  append(kSmallBytes);
  EXPECT_EQ(direct_bytes_of(kLargeBytes), 0U) << "the small one was in the journal only";
  EXPECT_GT(direct_bytes_of(kLargeBytes), 0U);
}

TEST_F(Direct, GoesOnOverASmallerPieceButNotOverMany) {
  constexpr std::size_t kSmallerBytes = 5'000;
  append(kLargeBytes, 5);
  EXPECT_GT(direct_bytes_of(kSmallerBytes), 0U);
  EXPECT_GT(direct_bytes_of(kLargeBytes), 0U);
  append(kSmallerBytes, 4);
  EXPECT_EQ(direct_bytes_of(kSmallerBytes), 0U);
}

TEST_F(Direct, SurvivesACrash) {
  for (const auto kind : {sim::CrashKind::kPower, sim::CrashKind::kProcess}) {
    world.simulation.run_for(61s);  // Nobody reads.
    append(kLargeBytes, 4);
    append(kSmallBytes);
    append(kLargeBytes, 2);
    const Offset end = log->end_offset();
    const std::uint64_t bytes = log->size_bytes();
    ASSERT_GT(size_on_disk(), bytes);
    world.crash(kind);
    restart();
    expect_dense(world, *log, Offset(0), end);
    EXPECT_EQ(size_on_disk(), bytes);
    EXPECT_EQ(world.marks("torn tail cut"), 0U) << "zeros are none";
  }
}

TEST_F(Direct, ReadersBehindTheTailCacheGetThePageCache) {
  append(kLargeBytes, 4);
  ASSERT_GT(direct_bytes_of(kLargeBytes), 0U);
  expect_dense(world, *log, Offset(0), log->end_offset());
  ASSERT_GT(world.storage->store(0).stats().reads_disk, 0U);
  EXPECT_EQ(direct_bytes_of(kLargeBytes), 0U);
  world.simulation.run_for(61s);
  EXPECT_GT(direct_bytes_of(kLargeBytes), 0U) << "nobody reads any more";
}

// Else a recovery that meets the zeros would give up what lies in the next segment.
TEST_F(Direct, LeavesNoZerosBeforeTheNextSegment) {
  append(kLargeBytes, 4);
  const std::uint64_t first = log->size_bytes();
  ASSERT_GT(size_on_disk(), first);
  ASSERT_TRUE(log->roll().has_value());
  append(kLargeBytes, 4);
  EXPECT_EQ(size_on_disk(), first);
  world.crash(sim::CrashKind::kPower);
  restart();
  expect_dense(world, *log, Offset(0), Offset(8));
}

TEST_F(Direct, GoesOnBehindATruncation) {
  append(kLargeBytes, 5);
  ASSERT_TRUE(world.run(0, log->truncate_to(Offset(4))).has_value());
  EXPECT_EQ(size_on_disk(), log->size_bytes());
  append(kLargeBytes);
  EXPECT_GT(direct_bytes_of(kLargeBytes), 0U);
  const Offset end = log->end_offset();
  world.crash(sim::CrashKind::kPower);
  restart();
  expect_dense(world, *log, Offset(0), end);
}

TEST_F(Direct, IsNotTriedAgainWhereTheFileSystemCannot) {
  append(kLargeBytes, 2);
  world.node->disk_options().direct_writes = false;
  EXPECT_EQ(direct_bytes_of(kLargeBytes), 0U);
  world.node->disk_options().direct_writes = true;
  EXPECT_EQ(direct_bytes_of(kLargeBytes), 0U);
  EXPECT_EQ(size_on_disk(), log->size_bytes());
  ASSERT_TRUE(log->roll().has_value());
  append(kLargeBytes, 2);
  EXPECT_GT(direct_bytes_of(kLargeBytes), 0U) << "another file";
}

TEST(DirectWrites, AreNoneWhereTheyAreNotWanted) {
  StorageOptions options = in_place();
  options.store.direct_bytes = std::numeric_limits<std::size_t>::max();
  World world(2, options);
  world.start();
  Log* log = world.open("t");
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(world.append(*log, {.value_bytes = kLargeBytes}).has_value());
    ASSERT_TRUE(world.durable(*log).has_value());
  }
  EXPECT_EQ(world.storage->store(0).stats().direct_bytes, 0U);
  EXPECT_GT(world.storage->store(0).stats().in_place_bytes, 0U);
}

}  // namespace
}  // namespace moldau::storage
