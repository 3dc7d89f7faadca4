// A log as a follower uses it: many batches at once, gaps that its leader's compaction has made,
// truncations, a new start, a log start that moves; and a crash in the middle of each.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr LogOptions kFollowerOptions{.segment_bytes = 700};
constexpr std::int64_t kFarOffsets = std::int64_t{1} << 32;

record::StoredBatch fetched(std::int64_t offset, int epoch = 0, BatchSpec spec = {}) {
  record::StoredBatch batch = make_batch(spec);
  batch.assign(Offset(offset), LeaderEpoch(epoch));
  return batch;
}

// Does random things to a log, and knows what must be there.
class RandomFollower {
 public:
  explicit RandomFollower(std::uint64_t seed) : world_(seed), rng_(seed), has_gaps_(seed % 3 != 0) {
    world_.sets_aside = true;
    defer_by_seed(world_, seed);
    if (seed % 4 == 0) world_.options().store.in_place_bytes = 0;
    if (seed % 2 == 0) world_.options().store.tail_cache_bytes_max = 0;
    start();
  }

  void step() {
    const auto choice = rng_.below(10);
    const Offset start = log_->log_start_offset();
    const Offset end = log_->end_offset();
    const Offset some =
        batches_.empty()
            ? end
            : std::next(batches_.begin(), rng_.between(0, std::ssize(batches_) - 1))->first;
    if (choice < 5) {
      append();
    } else if (choice < 7) {
      was_truncated_ = true;
      // In a gap, where there is one before it.
      const bool in_gap = some > start && rng_.chance(1, 2) && !holds(some - 1);
      const Offset to = in_gap ? some - 1 : some;
      change(truncate(log_, to), to, start);
    } else if (choice == 7) {
      was_truncated_ = true;
      change(restart(log_, end + 100), start, end + 100);
    } else if (choice == 8) {
      log_->set_high_watermark(some);
      change(move_start(log_, some), end, some);
    } else {
      log_->set_high_watermark(end);
      world_.simulation.run_for(6s);  // It is in its checkpoint.
      world_.crash(sim::CrashKind::kRandom);
      this->start();
      // The replay of a truncation lowers it again, which is safe.
      if (log_ != nullptr && !batches_.empty() && !was_truncated_)
        EXPECT_GT(log_->high_watermark(), batches_.rbegin()->first);
      check(end, start);
    }
  }

 private:
  struct Batch {
    int records = 0;
    int epoch = 0;
    std::string text;
  };

  static rt::Task<> truncate(Log* log, Offset to) { EXPECT_TRUE(co_await log->truncate_to(to)); }
  static rt::Task<> restart(Log* log, Offset at) {
    EXPECT_TRUE(co_await log->truncate_fully_and_start_at(at));
  }
  static rt::Task<> move_start(Log* log, Offset to) {
    EXPECT_TRUE(co_await log->delete_records_to(to));
  }
  static rt::Task<> wait(Log* log) { EXPECT_TRUE(co_await log->wait_durable(log->end_offset())); }

  [[nodiscard]] bool holds(Offset offset) const {
    const auto above = batches_.upper_bound(offset);
    return above != batches_.begin() &&
           std::prev(above)->first + std::prev(above)->second.records > offset;
  }

  void start() {
    world_.start();
    log_ = world_.open("t", 0, kFollowerOptions);
    if (rng_.chance(3, 4)) world_.simulation.run_for(1s);  // The journal gets ready.
  }

  void append() {
    const Offset before = log_->end_offset();
    std::vector<record::StoredBatch> batches;
    Offset next = before;
    for (auto count = rng_.between(1, 12); count > 0; --count) {
      if (has_gaps_ && rng_.chance(1, 4)) next = next + (rng_.chance(1, 8) ? kFarOffsets : 7);
      if (rng_.chance(1, 6)) ++epoch_;
      const Batch batch{.records = static_cast<int>(rng_.between(1, 3)),
                        .epoch = epoch_,
                        .text = std::to_string(++made_)};
      batches.push_back(fetched(next.value(), epoch_,
                                {.records = batch.records,
                                 .timestamp = now_of(world_),
                                 .producer = base::ProducerId(1),
                                 .sequence = base::Sequence(made_),
                                 .text = batch.text}));
      batches_[next] = batch;
      next = next + batch.records;
    }
    ASSERT_TRUE(log_->append_as_follower(std::move(batches)).has_value());
    if (crashes(wait(log_))) return check(before, log_->log_start_offset());
    if (rng_.chance(1, 3)) {
      world_.crash(sim::CrashKind::kRandom);
      start();
    }
    check(next, log_->log_start_offset());
  }

  // Runs the task to its end, unless the node crashes before.
  bool crashes(rt::Task<> task) {
    if (rng_.chance(2, 3)) {
      world_.run(0, std::move(task));
      return false;
    }
    world_.crash_during(std::move(task), std::chrono::microseconds(rng_.below(25'000)),
                        sim::CrashKind::kRandom);
    start();
    return true;
  }

  // The task takes nothing in [from, upto), and all else.
  void change(rt::Task<> task, Offset upto, Offset from) {
    if (!crashes(std::move(task))) {
      std::erase_if(batches_,
                    [&](const auto& one) { return one.first < from || one.first >= upto; });
      EXPECT_EQ(log_->end_offset(), std::max(from, upto));
      if (rng_.chance(1, 3)) {
        world_.crash(sim::CrashKind::kRandom);
        start();
      }
    }
    check(upto, from);
  }

  // The log has the batches from its start to its end, and those in [from, upto) for certain.
  void check(Offset upto, Offset from) {
    ASSERT_NE(log_, nullptr);
    std::erase_if(batches_, [&](const auto& one) {
      const bool gone = one.first < log_->log_start_offset() || one.first >= log_->end_offset();
      EXPECT_FALSE(gone && one.first >= from && one.first < upto) << "lost " << one.first.value();
      return gone;
    });
    const auto values = world_.read_all(*log_);
    std::size_t records = 0;
    for (const auto& [offset, batch] : batches_) {
      ASSERT_TRUE(values.contains(offset)) << offset.value();
      EXPECT_EQ(values.at(offset), batch.text);
      EXPECT_EQ(log_->epoch_for_offset(offset), LeaderEpoch(batch.epoch)) << offset.value();
      records += static_cast<std::size_t>(batch.records);
    }
    EXPECT_EQ(values.size(), records);
    EXPECT_EQ(world_.marks("damage taken out"), 0U);
    if (batches_.empty()) return;
    const auto& [offset, last] = *batches_.rbegin();
    const logstate::ProducerEntry* producer = log_->producers().find(base::ProducerId(1));
    ASSERT_NE(producer, nullptr);
    EXPECT_EQ(producer->last_batch()->last_offset, offset + (last.records - 1));
  }

  World world_;
  base::Rng rng_;
  bool has_gaps_;
  bool was_truncated_ = false;
  Log* log_ = nullptr;
  std::map<Offset, Batch> batches_;
  int epoch_ = 0;
  int made_ = 0;
};

TEST(Follower, KeepsWhatWasDurableThroughEverything) {
  for (std::uint64_t seed = 1; seed <= 35; ++seed) {
    RandomFollower follower(seed);
    for (int step = 0; step < 20 && !HasFailure(); ++step) {
      SCOPED_TRACE(::testing::Message() << "seed " << seed << " step " << step);
      follower.step();
    }
  }
}

TEST(Follower, RollsWithinOneFetch) {
  World world(1);
  world.start();
  Log* log = world.open("t", 0, kFollowerOptions);
  std::vector<record::StoredBatch> batches;
  batches.reserve(10);
  for (int i = 0; i < 10; ++i) batches.push_back(fetched(i, 0, {.value_bytes = 250}));
  ASSERT_TRUE(log->append_as_follower(std::move(batches)).has_value());
  EXPECT_EQ(log->describe().segment_count, 5U);
}

TEST(Follower, ATruncationInsideABatchEndsBeforeIt) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  for (const int offset : {0, 3})
    ASSERT_TRUE(log->append_as_follower(one(fetched(offset, 0, {.records = 3}))));
  ASSERT_TRUE(*world.run(0, log->truncate_to(Offset(5))));
  EXPECT_EQ(log->end_offset(), Offset(3));
  ASSERT_TRUE(*world.run(0, log->truncate_to(Offset(1))));
  EXPECT_EQ(log->end_offset(), Offset(0));
}

TEST(Follower, TakesTheBatchInWhichItsLeadersLogStarts) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  ASSERT_TRUE(world.run(0, log->truncate_fully_and_start_at(Offset(12))));
  EXPECT_FALSE(log->append_as_follower(one(fetched(10, 0, {.records = 5}))));
  ASSERT_TRUE(world.run(0, log->truncate_fully_and_start_at(Offset(10))));
  ASSERT_TRUE(log->append_as_follower(one(fetched(10, 0, {.records = 5}))));
  ASSERT_TRUE(world.durable(*log));
  world.crash(sim::CrashKind::kPower);
  world.start();
  expect_dense(world, *world.open("t"), Offset(10), Offset(15));
}

// Its next leader would be told that the records of epoch 4 were of epoch 5.
TEST(Follower, ForgetsAnEpochThatItLedWithoutARecord) {
  for (const bool truncates : {false, true}) {
    World world(1);
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    Log* log = world.open("t");
    fill(world, *log, 3, LeaderEpoch(4));
    log->assign_epoch_start(LeaderEpoch(5), Offset(3));
    ASSERT_TRUE(world.run(0, log->flush()));
    if (truncates) ASSERT_TRUE(world.run(0, log->truncate_to(Offset(3))));
    ASSERT_TRUE(log->append_as_follower(one(fetched(3, 4, {.records = 2}))));
    ASSERT_TRUE(world.durable(*log));
    world.crash(sim::CrashKind::kPower);
    world.start();
    EXPECT_EQ(world.open("t")->latest_epoch(), LeaderEpoch(4)) << truncates;
  }
}

TEST(Follower, RemembersALossUntilItIsTruncatedAwayOrSettled) {
  for (const bool settles : {false, true}) {
    World world(1, {.store = {.tail_cache_bytes_max = 0}});
    world.start();
    Log* log = world.open("t");
    fill(world, *log, 10);
    const std::uint64_t bytes = log->size_bytes();
    ASSERT_TRUE(world.stop());
    world.start();
    log = world.open("t");
    EXPECT_EQ(log->lost_from(), std::nullopt);
    turn_bits(world, "t-0/00000000000000000000.log", (bytes / 2) - 3);
    EXPECT_NE(world.read_all(*log)[Offset(4)], "0:4");
    EXPECT_EQ(log->lost_from(), Offset(4));
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_TRUE(world.run(0, log->truncate_to(Offset(7))));
    EXPECT_EQ(log->lost_from(), Offset(4));
    if (settles) ASSERT_TRUE(world.run(0, log->settle_loss()));
    if (!settles) ASSERT_TRUE(world.run(0, log->truncate_to(Offset(4))));
    EXPECT_EQ(log->lost_from(), std::nullopt);
    world.crash(sim::CrashKind::kPower);
    world.start();
    EXPECT_EQ(world.open("t")->lost_from(), std::nullopt);
  }
}

TEST(Follower, WhoseDirectoryIsMissingHasLostAll) {
  World world(1);
  world.start();
  fill(world, *world.open("t"), 10);
  ASSERT_TRUE(world.stop());
  ASSERT_TRUE(world.run(0, world.node->disk().remove_tree("/data/t-0")));
  world.start();
  Log* log = world.open("t");
  EXPECT_EQ(log->lost_from(), Offset(0));
  ASSERT_TRUE(world.run(0, log->truncate_to(Offset(0))));
  EXPECT_EQ(log->lost_from(), std::nullopt);
  EXPECT_EQ(log->end_offset(), Offset(0));
}

TEST(Follower, AReadInAGapFindsTheBatchThatIsNotWrittenYet) {
  World world(1);
  world.start();
  Log* log = world.open("t", 0, kFollowerOptions);
  ASSERT_TRUE(log->append_as_follower({fetched(40)}).has_value());
  const auto read = world.run(0, log->read({.from = Offset(0), .upto = log->end_offset()}));
  ASSERT_TRUE(read.has_value()) << read.error().message;
  EXPECT_EQ(read->next_offset, log->end_offset());
  EXPECT_TRUE(values_of(read->batches).contains(Offset(40)));
}

}  // namespace
}  // namespace moldau::storage
