// What a reader that is behind the tail cache costs, and what is read before it asks.
#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

class CheckAhead : public ::testing::Test {
 protected:
  static constexpr std::size_t kLarge = 200'000;
  static constexpr std::size_t kFetchBytes = 3 * kLarge + kLarge / 2;

  void write(int batches, std::size_t value_bytes, std::uint64_t seed = 1) {
    world.emplace(seed, StorageOptions(), 1);
    world->options().store.tail_cache_bytes_max = 0;
    world->options().store.page_cache_bytes_max = 0;
    world->node->disk_options().maps_cached = true;
    world->start();
    log = world->open("t");
    for (int i = 0; i < batches; ++i) {
      ASSERT_TRUE(world->append(*log, {.value_bytes = value_bytes}).has_value());
    }
    ASSERT_TRUE(world->durable(*log).has_value());
    world->simulation.run_for(1s);
    batch_bytes = make_batch({.value_bytes = value_bytes}).size();
  }
  [[nodiscard]] ReadRequest request(Offset from) const {
    const Offset end = log->end_offset();
    return {.from = from, .upto = end, .bytes_max = kFetchBytes, .mapped_upto = end};
  }
  ReadResult read(Offset from) { return world->run(0, log->read(request(from))).value(); }
  std::map<Offset, std::string> read_on(Offset from) {
    std::map<Offset, std::string> values;
    while (from < log->end_offset()) {
      const ReadResult result = read(from);
      values.merge(values_of(result.batches));
      if (std::exchange(from, result.next_offset) == result.next_offset) break;
    }
    return values;
  }
  [[nodiscard]] LogStoreStats stats() const { return world->storage->store(0).stats(); }

  std::optional<World> world;
  Log* log = nullptr;
  std::size_t batch_bytes = 0;
};

TEST_F(CheckAhead, TheNextFetchIsCheckedBeforeItComesAndNoMore) {
  write(20, kLarge);
  EXPECT_EQ(read(Offset(0)).next_offset, Offset(3));
  world->simulation.run_for(1s);
  EXPECT_EQ(stats().bytes_checked, 7 * batch_bytes);
  const ReadResult next = read(Offset(3));
  EXPECT_EQ(values_of(next.batches).size(), 3U);
  world->simulation.run_for(1s);
  EXPECT_EQ(stats().bytes_checked, 10 * batch_bytes);
}

TEST_F(CheckAhead, AReaderThatDoesNotPauseHasEachBatchReadOnce) {
  for (const std::size_t value_bytes : {kLarge, std::size_t{5'000}}) {
    const std::size_t batches = 30 * kLarge / value_bytes;
    write(static_cast<int>(batches), value_bytes);
    EXPECT_EQ(read_on(Offset(0)).size(), batches);
    EXPECT_EQ(stats().bytes_checked, batches * batch_bytes);
    EXPECT_LT(stats().bytes_read, batches * batch_bytes * 104 / 100);
  }
}

// Each further partition of a fetch read what was left of its limit, and threw it away.
TEST_F(CheckAhead, ABatchThatDoesNotFitIsNotRead) {
  write(4, kLarge);
  ReadRequest rest = request(Offset(0));
  rest.at_least_one_batch = false;
  rest.bytes_max = kLarge - 1;
  EXPECT_TRUE(world->run(0, log->read(rest)).value().batches.empty());
  EXPECT_LE(stats().bytes_read, 16'384U);
  rest.bytes_max = kFetchBytes;
  EXPECT_EQ(world->run(0, log->read(rest)).value().next_offset, Offset(3));
}

TEST_F(CheckAhead, DamageIsLeftToTheReadThatMeetsIt) {
  write(12, kLarge);
  turn_bits(*world, "t-0/00000000000000000000.log", 4 * batch_bytes + 1'000);
  read(Offset(0));
  world->simulation.run_for(1s);
  EXPECT_EQ(stats().bytes_checked, 4 * batch_bytes);
  const auto values = read_on(Offset(0));
  EXPECT_EQ(values.size(), 12U);
  for (const auto& [offset, value] : values) {
    const bool is_placeholder = offset == Offset(4);
    EXPECT_EQ(value == std::string(kLarge, 'v'), !is_placeholder) << offset.value();
  }
  EXPECT_EQ(stats().lost_offsets, 1U);
}

TEST_F(CheckAhead, ATruncationEndsIt) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    write(12, kLarge, seed);
    read(Offset(0));
    ASSERT_TRUE(world->run(0, log->truncate_to(Offset(4))).has_value());
    for (int i = 0; i < 8; ++i) ASSERT_TRUE(world->append(*log, {.value_bytes = 90'000}));
    ASSERT_TRUE(world->durable(*log).has_value());
    const auto values = read_on(Offset(3));
    ASSERT_EQ(values.size(), 9U);
    for (const auto& [offset, value] : values) {
      EXPECT_EQ(value.size(), offset < Offset(4) ? kLarge : 90'000);
    }
  }
}

TEST_F(CheckAhead, RemovalAStopAndACrashMayComeMeanwhile) {
  write(12, kLarge);
  read(Offset(0));
  EXPECT_TRUE(world->run(0, world->storage->store(0).remove(*log)).has_value());
  write(12, kLarge);
  read(Offset(0));
  EXPECT_TRUE(world->stop().has_value());
  write(12, kLarge);
  read(Offset(0));
  world->crash(sim::CrashKind::kProcess);
  world->start();
  log = world->open("t");
  EXPECT_EQ(read_on(Offset(0)).size(), 12U);
}

class BesideWriters : public CheckAhead {
 protected:
  BesideWriters() {
    write(20, kLarge);
    world->node->disk_options().direct_reads_percent = 100;
    other = world->open("other");
  }
  ReadResult read_beside(Offset from) {
    EXPECT_TRUE(world->append(*other, {.value_bytes = 3 * kLarge}).has_value());
    return read(from);
  }
  static bool is_mapped(const ReadResult& result) {
    return result.batches.parts().front().mapping() != nullptr;
  }

  Log* other = nullptr;
};

TEST_F(BesideWriters, TheOnlyReaderLeavesThePageCacheAloneAndSoDoTheWriters) {
  for (const int from : {0, 3, 6}) {
    const ReadResult result = read_beside(Offset(from));
    EXPECT_FALSE(is_mapped(result));
    EXPECT_EQ(values_of(result.batches).size(), 3U);
  }
  world->simulation.run_for(1s);
  EXPECT_EQ(stats().bytes_checked, 9 * batch_bytes);
  const std::uint64_t before = stats().direct_bytes;
  ASSERT_TRUE(world->append(*log, {.value_bytes = kLarge}).has_value());
  ASSERT_TRUE(world->durable(*log).has_value());
  EXPECT_EQ(stats().direct_bytes, before + batch_bytes);
  world->simulation.run_for(1s);
  EXPECT_TRUE(is_mapped(read(Offset(9)))) << "the writers have stopped";
}

TEST_F(BesideWriters, AReaderThatGoesOnNeedsNoReadForTheSizeOfItsBatch) {
  read_beside(Offset(0));
  const std::uint64_t one_read = stats().bytes_read;
  ReadRequest rest = request(Offset(3));
  rest.at_least_one_batch = false;
  rest.bytes_max = batch_bytes - 1;
  EXPECT_TRUE(world->run(0, log->read(rest)).value().batches.empty());
  rest.bytes_max = kFetchBytes;
  EXPECT_EQ(world->run(0, log->read(rest)).value().next_offset, Offset(6));
  EXPECT_EQ(stats().bytes_read, 2 * one_read);
}

TEST_F(BesideWriters, ASecondReaderBringsBothIntoThePageCache) {
  read_beside(Offset(0));
  read_beside(Offset(3));
  read_beside(Offset(6));
  EXPECT_TRUE(is_mapped(read_beside(Offset(0))));
  EXPECT_TRUE(is_mapped(read_beside(Offset(9))));
}

TEST_F(BesideWriters, ADiskThatDeclinesIsReadAhead) {
  world->node->disk_options().direct_reads_percent = 0;
  EXPECT_TRUE(is_mapped(read_beside(Offset(0))));
  world->simulation.run_for(1s);
  EXPECT_EQ(stats().bytes_checked, 7 * batch_bytes);
}

TEST_F(BesideWriters, ADirectReadFindsDamageAndVouchesForNoLaterRead) {
  read_beside(Offset(0));
  turn_bits(*world, "t-0/00000000000000000000.log", batch_bytes + 1'000);
  turn_bits(*world, "t-0/00000000000000000000.log", 4 * batch_bytes + 1'000);
  const ReadResult direct = read_beside(Offset(3));
  EXPECT_FALSE(is_mapped(direct));
  EXPECT_EQ(direct.next_offset, Offset(4));
  EXPECT_EQ(read_beside(Offset(0)).next_offset, Offset(1));
  EXPECT_EQ(read_on(Offset(0)).size(), 20U);
  EXPECT_EQ(stats().lost_offsets, 2U);
}

}  // namespace
}  // namespace moldau::storage
