// The same load costs a node with 32 loops no more memory and no more jobs than it has to.
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::size_t kManyLoops = 32;
constexpr std::size_t kCacheOfLoop = 100'000;
constexpr std::size_t kCacheOfLightNode = 200'000;

class ManyLoops : public ::testing::Test {
 protected:
  void start(std::size_t logs) {
    world_.options().journal_bytes_max = std::size_t{8} << 20;
    world_.start();
    world_.simulation.run_for(2s);  // The journal gets ready.
    for (std::size_t i = 0; i < logs; ++i) logs_.push_back(world_.open("t", static_cast<int>(i)));
  }
  void start_with_readers(std::size_t logs) {
    world_.options().store.tail_cache_bytes_max = kCacheOfLoop;
    world_.options().light_tail_cache_bytes = kCacheOfLightNode;
    start(logs);
    for (std::size_t i = 0; i < kManyLoops; ++i) world_.storage->store(i).reader_came();
  }
  void append_to_all(std::size_t value_bytes, int times = 1, base::Duration pause = {}) {
    for (int time = 0; time < times; ++time) {
      for (Log* log : logs_) ASSERT_TRUE(world_.append(*log, {.value_bytes = value_bytes}));
      for (int i = 0; Log * log : logs_) ASSERT_TRUE(world_.durable(*log, i++));
      world_.simulation.run_for(pause);
    }
  }
  template <class Number>
  Number sum(Number LogStoreStats::* figure) {
    Number all = 0;
    for (std::size_t i = 0; i < kManyLoops; ++i) all += world_.storage->store(i).stats().*figure;
    return all;
  }
  std::size_t cached() { return sum(&LogStoreStats::tail_cache_bytes); }

  World world_{1, {}, kManyLoops};
  std::vector<Log*> logs_;
};

TEST_F(ManyLoops, ALightLoadFillsOneCacheForTheNode) {
  start_with_readers(kManyLoops);
  append_to_all(1'000, 100, 1s);
  EXPECT_GT(cached(), kCacheOfLightNode / 2);
  EXPECT_LT(cached(), kCacheOfLightNode * 3 / 2);
}

TEST_F(ManyLoops, TheOnlyLoopWithALoadGetsItsWholeCache) {
  start_with_readers(1);
  append_to_all(1'000, 200, 1s);
  EXPECT_GT(cached(), kCacheOfLoop * 9 / 10);
  EXPECT_LE(cached(), kCacheOfLoop);
}

TEST_F(ManyLoops, AHeavyLoadFillsAllCachesUntilItEnds) {
  world_.node->disk_options().sync = world_.node->disk_options().write;
  start_with_readers(kManyLoops);
  append_to_all(20'000, 6);
  EXPECT_GT(cached(), kManyLoops * kCacheOfLoop * 3 / 4);
  EXPECT_LE(cached(), kManyLoops * kCacheOfLoop);
  world_.simulation.run_for(2min);
  EXPECT_LT(cached(), kCacheOfLightNode * 3 / 2);
}

TEST_F(ManyLoops, ALoopHandsTheFewWritesOfItsRoundToTheJournal) {
  start(kManyLoops + 1);
  append_to_all(10);
  const std::uint64_t before = world_.marks("segments written with the journal");
  for (Log* log : {logs_[0], logs_[kManyLoops]}) ASSERT_TRUE(world_.append(*log, {}));
  ASSERT_TRUE(world_.durable(*logs_[0]));
  EXPECT_EQ(world_.marks("segments written with the journal"), before + 1);
}

TEST_F(ManyLoops, ARoundWithTooManyWritesForOneTripLosesNothing) {
  start(3 * kManyLoops);
  append_to_all(10, 5);
  EXPECT_GT(world_.marks("segments written beside the journal"), 0U);
  world_.crash(sim::CrashKind::kPower);
  logs_.clear();
  start(3 * kManyLoops);
  for (int i = 0; Log * log : logs_) EXPECT_EQ(world_.read_all(*log, i++).size(), 5U);
}

TEST_F(ManyLoops, FreeingTheJournalSyncsOnFewLoopsAtATime) {
  start(kManyLoops);
  world_.node->disk_faults().odd_path = "00000000000000000000.log";
  world_.node->disk_faults().odd_sync_lag = 10s;
  const std::uint64_t before = world_.marks("journal region recycled");
  const auto is_freed = [&] { return world_.marks("journal region recycled") > before; };
  append_to_all(20'000, 7);
  EXPECT_FALSE(world_.simulation.run_until(is_freed, 35s)) << "four turns of eight loops";
  EXPECT_TRUE(world_.simulation.run_until(is_freed, 10s));
}

TEST_F(ManyLoops, LoopsThatBeganToDeferTogetherAreNotWrittenInOneBurst) {
  world_.options().defers = true;
  world_.options().store.deferred_from = 1;
  start(kManyLoops);
  append_to_all(5'000);
  for (int step = 0; step < 30; ++step) {
    const std::uint64_t before = sum(&LogStoreStats::deferred_writes);
    append_to_all(10, 1, 200ms);
    EXPECT_LE(sum(&LogStoreStats::deferred_writes) - before, kManyLoops / 4);
  }
  EXPECT_GE(sum(&LogStoreStats::deferred_writes), kManyLoops);
  EXPECT_LE(sum(&LogStoreStats::deferred_writes), 2 * kManyLoops);
}

TEST_F(ManyLoops, AnIdleLoopCostsLessThanTwoJobsASecond) {
  start(kManyLoops);
  append_to_all(10);
  world_.simulation.run_for(2min);
  const std::uint64_t before = world_.simulation.steps();
  world_.simulation.run_for(60s);
  EXPECT_LT(world_.simulation.steps() - before, kManyLoops * 60 * 2);
}

}  // namespace
}  // namespace moldau::storage
