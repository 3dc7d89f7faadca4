// The tail cache keeps to its budget, also when a log cannot let go of what it has.
#include "storage/internal/log/tail_cache.h"

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

bool is_cached(Log& log, std::int64_t offset) {
  const ReadRequest request{.from = Offset(offset),
                            .upto = log.end_offset(),
                            .bytes_max = 100'000,
                            .at_least_one_batch = true};
  return log.read_cached(request).has_value();
}

void append_durably(World& world, Log& log) {
  ASSERT_TRUE(world.append(log, {.value_bytes = 2'000}).has_value());
  ASSERT_TRUE(world.durable(log).has_value());
}

TEST(TailCache, KeepsToItsBudget) {
  World world(13);
  world.options().store.tail_cache_bytes_max = 50'000;
  world.start();
  Log* log = world.open("t");
  for (int i = 0; i < 100; ++i) {
    append_durably(world, *log);
    ASSERT_TRUE(is_cached(*log, i));
    ASSERT_LE(world.storage->store(0).stats().tail_cache_bytes, 55'000U);
  }
  EXPECT_TRUE(is_cached(*log, 95));
  EXPECT_FALSE(is_cached(*log, 5));
  EXPECT_EQ(world.read_all(*log).size(), 100U);
}

TEST(TailCache, KeepsNothingWhileNobodyReads) {
  World world(14, {}, 1);
  world.options().store.tail_cache_bytes_max = 50'000;
  world.start();
  Log* log = world.open("t");
  const auto kept_after_a_budget = [&] {
    for (int i = 0; i < 50; ++i) append_durably(world, *log);
    return world.storage->store(0).stats().tail_cache_bytes;
  };
  EXPECT_EQ(kept_after_a_budget(), 0U);
  EXPECT_EQ(world.read_all(*log).size(), 50U);
  EXPECT_GT(kept_after_a_budget(), 45'000U) << "the reader may come again";
  world.simulation.run_for(internal::TailCache::kUnreadAfter);
  EXPECT_EQ(kept_after_a_budget(), 0U);
}

// Under load a third of the followers' reads went to the disk.
TEST(TailCache, KeepsWhatFollowersLackWithinTheLimitOfUnsyncedBytes) {
  World world(19, {}, 1);
  world.options().store.tail_cache_bytes_max = 20'000;
  world.options().store.pending_bytes_max = 100'000;
  world.start();
  Log* log = world.open("t");
  const LogStore& store = world.storage->store(0);
  world.storage->store(0).reader_came();
  log->follower_fetches(base::BrokerId(2), Offset(0));
  for (int i = 0; i < 40; ++i) append_durably(world, *log);
  EXPECT_TRUE(is_cached(*log, 0));
  log->set_high_watermark(Offset(20));
  EXPECT_FALSE(is_cached(*log, 19));
  EXPECT_TRUE(is_cached(*log, 20));
  for (int i = 0; i < 100; ++i) append_durably(world, *log);
  EXPECT_LE(store.stats().tail_cache_bytes, 100'000U);
  log->set_high_watermark(log->end_offset());
  EXPECT_LE(store.stats().tail_cache_bytes, 20'000U);
}

// With three replicas their batches filled the cache, and a follower that missed it sent the
// leader's writes through the page cache.
TEST(TailCache, LogsThatFollowGiveWayToFollowersUnlessTheyAreRead) {
  World world(20, {}, 1);
  world.options().store.tail_cache_bytes_max = 20'000;
  world.options().store.pending_bytes_max = 100'000;
  world.start();
  Log* led = world.open("t", 0);
  Log* following = world.open("t", 1);
  world.storage->store(0).reader_came();
  const auto follow = [&](int batches) {
    for (int i = 0; i < batches; ++i) {
      record::StoredBatch batch = make_batch({.value_bytes = 2'000});
      batch.assign(following->end_offset(), base::LeaderEpoch(0));
      ASSERT_TRUE(following->append_as_follower({std::move(batch)}).has_value());
    }
    ASSERT_TRUE(world.durable(*following).has_value());
  };
  const auto cached_bytes = [&] { return world.storage->store(0).stats().tail_cache_bytes; };
  follow(2);
  EXPECT_GT(cached_bytes(), 4'000U) << "there is room";
  led->follower_fetches(base::BrokerId(2), Offset(0));
  for (int i = 0; i < 40; ++i) {
    append_durably(world, *led);
    follow(2);
  }
  EXPECT_TRUE(is_cached(*led, 0));
  led->set_high_watermark(led->end_offset());
  EXPECT_FALSE(is_cached(*following, following->end_offset().value() - 1));
  follow(2);
  EXPECT_TRUE(is_cached(*following, following->end_offset().value() - 2)) << "it has a reader";
  follow(40);
  EXPECT_LE(cached_bytes(), 20'000U);
  EXPECT_EQ(world.read_all(*following).size(), 124U);
}

TEST(TailCache, CopiesFromALargeFrameOnlyWhatMayStayLong) {
  struct Owner final : internal::TailOwner {
    void all_durable() { evictable_below_ = Offset(INT64_MAX); }
  } owner;
  internal::TailCache cache(100'000, std::size_t{8} << 20);
  base::ByteBuffer buffer;
  std::ignore = buffer.extend(std::size_t{16} << 20);
  const base::SharedBytes frame = buffer.freeze();
  const auto is_copied = [&] {
    record::StoredBatch batch = make_batch({});
    batch.body = frame.slice(0, 200'000);
    cache.add(owner, std::move(batch), 0);
    return owner.tail().back().body.block() != frame.block();
  };
  cache.note_read(owner, base::Instant());
  EXPECT_TRUE(is_copied());
  owner.all_durable();
  cache.trim(base::Instant() + 2 * internal::TailCache::kUnreadAfter);
  EXPECT_FALSE(is_copied()) << "nobody reads";
}

TEST(TailCache, KeepsForNobodyWhileThereIsRoom) {
  World world(18);
  world.start();
  Log* log = world.open("t");
  for (int i = 0; i < 50; ++i) append_durably(world, *log);
  EXPECT_TRUE(is_cached(*log, 0));
}

// The cache grew without bound while the sync of one log lasted: what arrived after its batches
// stayed.
TEST(TailCache, OneLogThatLagsBehindKeepsNothingOfOthers) {
  World world(15, {}, 1);
  world.options().store.tail_cache_bytes_max = 50'000;
  world.start();
  Log* slow = world.open("slow", 0, {}, 300);
  Log* fast = world.open("fast");
  world.storage->store(0).reader_came();
  world.node->disk_faults().odd_path = "/slow-0/";
  world.node->disk_faults().odd_write_lag = 600s;
  ASSERT_TRUE(world.append(*slow, {.value_bytes = 10'000}).has_value());
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(world.append(*fast, {.value_bytes = 200'000}).has_value());
    ASSERT_TRUE(world.durable(*fast).has_value());
    ASSERT_LE(world.storage->store(0).stats().tail_cache_bytes, 300'000U);
  }
  EXPECT_LT(slow->durable_end(), slow->end_offset()) << "it still lags";
}

// With more than 64 runs of batches that were not durable, what was durable behind them stayed.
TEST(TailCache, ManyLogsThatLagBehindKeepNothingOfOthers) {
  World world(16, {}, 1);
  world.options().store.tail_cache_bytes_max = 50'000;
  world.start();
  std::vector<Log*> slow;
  for (int i = 0; i < 4; ++i) slow.push_back(world.open("slow", i, {}, 300));
  Log* fast = world.open("fast");
  world.storage->store(0).reader_came();
  world.node->disk_faults().odd_path = "/slow-";
  world.node->disk_faults().odd_write_lag = 600s;
  for (int i = 0; i < 600; ++i) {
    ASSERT_TRUE(world.append(*slow[static_cast<std::size_t>(i) % 4], {.value_bytes = 10}));
  }
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(world.append(*fast, {.value_bytes = 200'000}).has_value());
    ASSERT_TRUE(world.durable(*fast).has_value());
    ASSERT_LE(world.storage->store(0).stats().tail_cache_bytes, 500'000U);
  }
  for (Log* log : slow) EXPECT_LT(log->durable_end(), log->end_offset()) << "it still lags";
}

}  // namespace
}  // namespace moldau::storage
