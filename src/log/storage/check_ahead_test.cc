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
  static constexpr std::size_t kAheadBytes = std::size_t{4} << 20;

  void write(int batches, std::size_t value_bytes, std::uint64_t seed = 1) {
    world.emplace(seed, StorageOptions(), 1);
    world->options().store.tail_cache_bytes_max = 0;
    world->options().store.page_cache_bytes_max = 0;
    world->options().store.read_ahead_bytes_max = kAheadBytes;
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
  ReadResult read(Offset from) {
    if (written_beside != nullptr) {
      EXPECT_TRUE(world->append(*written_beside, {.value_bytes = 3 * kLarge}).has_value());
    }
    return world->run(0, log->read(request(from))).value();
  }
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
  Log* written_beside = nullptr;  // before each read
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
  world->simulation.run_for(100ms);
  const std::uint64_t before = stats().bytes_read;
  ReadRequest rest = request(Offset(3));
  rest.at_least_one_batch = false;
  rest.bytes_max = batch_bytes - 1;
  EXPECT_TRUE(world->run(0, log->read(rest)).value().batches.empty());
  rest.bytes_max = kFetchBytes;
  EXPECT_EQ(world->run(0, log->read(rest)).value().next_offset, Offset(6));
  EXPECT_EQ(stats().bytes_read, before);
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
  turn_bits(*world, "t-0/00000000000000000000.log", 4 * batch_bytes + 1'000);
  read_beside(Offset(0));
  turn_bits(*world, "t-0/00000000000000000000.log", batch_bytes + 1'000);
  const ReadResult direct = read_beside(Offset(3));
  EXPECT_FALSE(is_mapped(direct));
  EXPECT_EQ(direct.next_offset, Offset(4));
  EXPECT_EQ(read_beside(Offset(0)).next_offset, Offset(1));
  EXPECT_EQ(read_on(Offset(0)).size(), 20U);
  EXPECT_EQ(stats().lost_offsets, 2U);
}

class DirectAhead : public CheckAhead {
 protected:
  void write_for_direct(int batches, std::size_t value_bytes = kLarge, std::uint64_t seed = 1) {
    write(batches, value_bytes, seed);
    written_beside = world->open("other");
    world->node->disk_options().direct_reads_percent = 100;
  }
  Log* filled(const std::string& topic, int batches) {
    Log* another = world->open(topic);
    for (int i = 0; i < batches; ++i) EXPECT_TRUE(world->append(*another, {.value_bytes = kLarge}));
    EXPECT_TRUE(world->durable(*another).has_value());
    world->simulation.run_for(300ms);
    return another;
  }
  [[nodiscard]] std::uint64_t taken() const {
    auto marks = world->simulation.marks();
    return marks["read ahead directly"];
  }
};

TEST_F(DirectAhead, EachFetchButTheFirstFindsItsBatchesAndChecksThem) {
  for (const std::size_t value_bytes : {kLarge, std::size_t{5'000}}) {
    const std::size_t batches = 30 * kLarge / value_bytes;
    write_for_direct(static_cast<int>(batches), value_bytes);
    EXPECT_EQ(read_on(Offset(0)).size(), batches);
    EXPECT_EQ(taken(), stats().reads_disk - 1);
    EXPECT_EQ(stats().bytes_checked, batches * batch_bytes);
    EXPECT_LT(stats().bytes_read, batches * batch_bytes * 103 / 100);
  }
}

TEST_F(DirectAhead, ReadersThatStopHoldNoMoreThanTheLimitAndNotForLong) {
  write_for_direct(9);
  Log* const first = log;
  constexpr std::size_t kLogs = 9;
  for (std::size_t i = 0; i < kLogs; ++i) {
    log = filled("t" + std::to_string(i), 7);
    read(Offset(0));
  }
  world->simulation.run_for(15s);
  const std::uint64_t ahead = stats().bytes_read - kLogs * (kFetchBytes + 16'384);
  EXPECT_LE(ahead, kAheadBytes);
  EXPECT_GT(ahead, kAheadBytes - kFetchBytes);
  log = first;
  EXPECT_EQ(read_on(Offset(0)).size(), 9U);
  EXPECT_EQ(taken(), 2U);
}

TEST_F(DirectAhead, NothingFromBeforeATruncationIsServed) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    write_for_direct(9, kLarge, seed);
    read(Offset(0));
    if (seed % 2 == 0) world->simulation.run_for(1s);
    ASSERT_TRUE(world->run(0, log->truncate_to(Offset(4))).has_value());
    for (int i = 0; i < 8; ++i) ASSERT_TRUE(world->append(*log, {.value_bytes = 90'000}));
    ASSERT_TRUE(world->durable(*log).has_value());
    ReadRequest one = request(Offset(3));
    one.upto = Offset(4);
    ASSERT_EQ(world->run(0, log->read(one)).value().next_offset, Offset(4));
    const auto values = read_on(Offset(4));
    ASSERT_EQ(values.size(), 8U);
    for (const auto& [offset, value] : values) EXPECT_EQ(value.size(), 90'000U);
  }
}

TEST_F(DirectAhead, DamageThatWasReadAheadIsRepaired) {
  write_for_direct(12);
  turn_bits(*world, "t-0/00000000000000000000.log", 4 * batch_bytes + 1'000);
  const auto values = read_on(Offset(0));
  EXPECT_GT(taken(), 0U);
  EXPECT_EQ(values.size(), 12U);
  for (const auto& [offset, value] : values) {
    EXPECT_EQ(value == std::string(kLarge, 'v'), offset != Offset(4)) << offset.value();
  }
  EXPECT_EQ(stats().lost_offsets, 1U);
}

TEST_F(DirectAhead, DeletionAStopAndACrashMayComeMeanwhile) {
  write_for_direct(9);
  read(Offset(0));
  log->set_high_watermark(log->end_offset());
  ASSERT_TRUE(world->run(0, log->delete_records_to(Offset(5))).has_value());
  EXPECT_FALSE(world->run(0, log->read(request(Offset(3)))).has_value());
  EXPECT_EQ(values_of(read(Offset(5)).batches).begin()->first, Offset(5));
  EXPECT_TRUE(world->run(0, world->storage->store(0).remove(*log)).has_value());
  world->simulation.run_for(15s);
  write_for_direct(9);
  read(Offset(0));
  EXPECT_TRUE(world->stop().has_value());
  write_for_direct(9);
  read(Offset(0));
  world->crash(sim::CrashKind::kProcess);
  world->start();
  log = world->open("t");
  written_beside = nullptr;
  EXPECT_EQ(read_on(Offset(0)).size(), 9U);
}

}  // namespace
}  // namespace moldau::storage
