// Replicas of a compacted log, which all compact on their own, agree with their leader whenever
// they have caught up. The test is their fetcher.
#include <array>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "storage/internal/cleaner/purge_mark.h"
#include "storage/internal/two_directories_test.h"
#include "storage/table_test.h"

namespace moldau::storage::testing {
namespace {

class PurgingReplicas {
 public:
  static constexpr std::size_t kReplicas = 3;

  explicit PurgingReplicas(std::uint64_t seed) : two_(seed), world(two_.world) {
    world.options().cleaner = CleanerOptions{.dedupe_bytes = 10'000, .backoff = 200ms};
    world.options().retention_interval = 1s;
    restart();
  }

  void restart() {
    world.crash(sim::CrashKind::kPower);
    world.start();
    for (std::size_t i = 0; i < kReplicas; ++i) {
      const std::string name(1, static_cast<char>('x' + i));
      logs[i] = world.open(name, 0, options(), number_of(name));
      logs[i]->set_high_watermark(logs[i]->end_offset());
    }
    elect(leader_);
  }
  static LogOptions options() {
    return {.segment_bytes = 400,
            .cleanup_delete = false,
            .cleanup_compact = true,
            .min_dirty_ratio = 0.01,
            .delete_retention = 100ms,
            .file_delete_delay = 1ms,
            .producer_id_expiration = 100ms};
  }
  void compact(std::size_t replica, bool on) {
    LogOptions changed = options();
    changed.compaction_suspended = !on;
    logs[replica]->set_options(changed);
  }
  void elect(std::size_t replica) {
    leader_ = replica;
    epoch_ = epoch_ + 1;
    leader().assign_epoch_start(epoch_, leader().end_offset());
  }
  Log& leader() { return *logs[leader_]; }

  void put(const std::string& key, const std::optional<std::string>& value,
           std::int64_t producer = -1) {
    append(table_write(key, value, base::Timestamp(now_of(world)), producer));
  }
  void end(std::int64_t producer, bool committed) {
    append(table_marker(producer, committed, base::Timestamp(now_of(world))));
  }
  // Each round makes the cleaners run.
  void age(int rounds, const std::vector<std::size_t>& followers = {}) {
    for (; rounds > 0; --rounds) {
      for (int i = 0; i < 2; ++i) put("filler", std::string(200, 'f'));
      for (const std::size_t follower : followers) catch_up(follower);
      world.simulation.run_for(600ms);
    }
  }

  // One batch. False when the replica has caught up.
  bool fetch(std::size_t replica) {
    Log& log = *logs[replica];
    leader().follower_fetches(base::BrokerId(static_cast<int>(replica)), log.end_offset());
    if (log.end_offset() == leader().end_offset()) return false;
    const auto read =
        world.run(0, leader().read({.from = log.end_offset(), .upto = leader().end_offset()}));
    if (!log.follow_compaction(sends_marks ? leader().compaction_marks() : CompactionMarks(),
                               epoch_)) {
      ++fresh_copies;
      return world.run(0, log.truncate_fully_and_start_at(Offset(0))).has_value();
    }
    const auto batch = record::BatchView::parse(read.value().batches.flatten());
    const bool appended = log.append_as_follower(one(batch.value().stored())).has_value();
    commit(log);
    return appended;
  }
  void catch_up(std::size_t replica) {
    while (fetch(replica)) {
    }
  }
  TableContent table(std::size_t replica) {
    Log& log = *logs[replica];
    // A consumer that is slower than the cleaner may miss a tombstone.
    for (;;) {
      const Offset mark = log.compaction_marks().purged_upto;
      base::ByteChain all;
      for (Offset from(0); from < log.end_offset();) {
        const auto read =
            world.run(0, log.read({.from = from, .upto = log.end_offset(), .bytes_max = 4'096}));
        all.append(read.value().batches);
        from = read->next_offset;
      }
      if (mark == log.compaction_marks().purged_upto) return table_in(all.flatten());
    }
  }
  bool agrees(std::size_t replica) {
    catch_up(replica);
    return table(replica).values == table(leader_).values &&
           logs[replica]->last_stable_offset() == leader().last_stable_offset();
  }
  void move(std::size_t replica) {
    Log& log = *logs[replica];
    const auto& directories = world.storage->directories();
    DataDirectory& to = *directories[directories[0]->id() == log.directory_id() ? 1 : 0];
    world.run(0, begin_move(&log, &to));
    ASSERT_TRUE(world.simulation.run_until([&] { return log.directory_id() == to.id(); }, 1min));
    world.simulation.run_for(1s);
  }

 private:
  rt::Task<> begin_move(Log* log, DataDirectory* to) {
    world.storage->store(0).move(*log, *to);
    co_return;
  }
  void append(record::StoredBatch batch) {
    ASSERT_TRUE(leader().append_as_leader(std::move(batch), epoch_,
                                          logstate::AppendOrigin::kCoordinator, true));
    commit(leader());
  }
  void commit(Log& log) {
    ASSERT_TRUE(world.durable(log));
    log.set_high_watermark(log.end_offset());
  }

  TwoDirectories two_;
  std::size_t leader_ = 0;
  LeaderEpoch epoch_{0};

 public:
  World& world;
  std::array<Log*, kReplicas> logs{};
  bool sends_marks = true;
  int fresh_copies = 0;
};

// Guards: long-absence
TEST(Purge, IsRememberedThroughAMoveAndACrash) {
  for (const bool sends_marks : {true, false}) {
    PurgingReplicas replicas(1);
    replicas.sends_marks = sends_marks;
    replicas.put("deleted", "x");
    replicas.catch_up(2);
    replicas.put("deleted", std::nullopt);
    replicas.age(4);
    EXPECT_EQ(replicas.table(0).tombstones, 0U) << "a replica that is away holds nothing back";
    replicas.compact(1, false);
    replicas.catch_up(1);  // It never had the tombstone.
    replicas.move(1);
    replicas.elect(1);
    replicas.restart();
    EXPECT_EQ(replicas.agrees(2), sends_marks);
  }
}

TEST(Purge, OfWhatAReplicaHasCostsNoCopy) {
  PurgingReplicas replicas(2);
  replicas.put("deleted", "x");
  replicas.put("deleted", std::nullopt);
  replicas.catch_up(1);
  replicas.age(5);
  EXPECT_EQ(replicas.table(0).tombstones, 0U);
  EXPECT_TRUE(replicas.agrees(1));
  EXPECT_EQ(replicas.fresh_copies, 0);
}

TEST(Purge, WaitsForASlowCopy) {
  PurgingReplicas replicas(3);
  for (int i = 0; i < 8; ++i) replicas.put(std::to_string(i), "x");
  replicas.put("earlier", std::nullopt);
  replicas.age(4);
  for (int i = 0; i < 4; ++i) {
    replicas.fetch(1);
    replicas.put(std::to_string(i), std::nullopt);
    replicas.age(2);
  }
  EXPECT_EQ(replicas.table(0).tombstones, 4U);
  EXPECT_TRUE(replicas.agrees(1));
  EXPECT_EQ(replicas.fresh_copies, 0);
  replicas.age(4, {1});
  EXPECT_EQ(replicas.table(0).tombstones + replicas.table(1).tombstones, 0U);
}

TEST(Purge, DoesNotWaitForEverForAFollowerThatIsStuck) {
  internal::PurgeMark mark;
  const base::Instant began;
  const base::Instant late = began + internal::kPurgeHoldMax;
  mark.hold_for(base::BrokerId(2), Offset(5), began);
  EXPECT_EQ(mark.limit(Offset(90), began), Offset(5));
  mark.hold_for(base::BrokerId(2), Offset(5), late);
  EXPECT_EQ(mark.limit(Offset(90), late), Offset(90));
  mark.hold_for(base::BrokerId(2), Offset(6), late);
  EXPECT_EQ(mark.limit(Offset(90), late), Offset(6));
}

TEST(Purge, ACopyThatLeadsTooEarlyLowersItsMark) {
  PurgingReplicas replicas(4);
  for (int i = 0; i < 8; ++i) replicas.put(std::to_string(i), "x");
  replicas.put("deleted", std::nullopt);
  replicas.age(4);
  replicas.fetch(1);
  ASSERT_EQ(replicas.logs[1]->compaction_marks().purged_upto, Offset(9));
  replicas.elect(1);
  for (int i = 0; i < 10; ++i) replicas.put("new", "x");
  replicas.restart();
  EXPECT_EQ(replicas.leader().compaction_marks().purged_upto, Offset(1));
}

// Forks and lookups of the past rely on it.
TEST(Purge, ACopiedGapIsNeverDurableWithoutItsBound) {
  PurgingReplicas replicas(5);
  replicas.age(2, {1});
  replicas.compact(1, false);
  replicas.age(4);
  replicas.fetch(1);
  const Offset bound = replicas.leader().compacted_upto();
  replicas.restart();
  EXPECT_EQ(replicas.logs[1]->compaction_marks().compacted_upto, bound);
}

// Each writer has its own keys. The last one uses no transactions.
void write_at_random(PurgingReplicas& replicas, base::Rng& rng, std::array<bool, 2>& open) {
  const std::size_t writer = rng.below(open.size() + 1);
  const auto value = rng.chance(1, 3) ? std::nullopt : std::optional(std::to_string(rng.next()));
  const std::string key = std::to_string(writer) + "/" + std::to_string(rng.below(4));
  if (writer == open.size()) return replicas.put(key, value);
  const auto producer = static_cast<std::int64_t>(writer);
  open[writer] = !open[writer];
  open[writer] ? replicas.put(key, value, producer) : replicas.end(producer, rng.chance(1, 2));
}

void disturb_at_random(PurgingReplicas& replicas, base::Rng& rng) {
  const std::size_t replica = rng.below(PurgingReplicas::kReplicas);
  Log& log = *replicas.logs[replica];
  const std::uint64_t choice = rng.below(16);
  if (choice < 2) return replicas.compact(replica, choice == 0);
  if (choice == 2) return rng.chance(1, 2) ? replicas.restart() : replicas.move(replica);
  if (choice < 7 || &log == &replicas.leader()) return replicas.age(2);
  if (choice < 9) {
    // As after damage, or on a new disk.
    const Offset end(choice == 7 ? 0 : rng.between(0, log.end_offset().value()));
    ASSERT_TRUE(replicas.world.run(0, log.truncate_to(end)));
  }
  for (std::uint64_t left = rng.below(6); left > 0; --left) replicas.fetch(replica);
  if (choice < 12) return;
  ASSERT_TRUE(replicas.agrees(replica));
  if (choice < 15) replicas.elect(replica);
}

TEST(Purge, LeavesReplicasEqualInRandomHistories) {
  int fresh_copies = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    PurgingReplicas replicas(seed);
    base::Rng rng(seed);
    std::array<bool, 2> open{};
    for (int step = 0; step < 100; ++step) {
      for (int i = 0; i < 2; ++i) write_at_random(replicas, rng, open);
      ASSERT_NO_FATAL_FAILURE(disturb_at_random(replicas, rng)) << "step " << step;
    }
    fresh_copies += replicas.fresh_copies;
  }
  EXPECT_GT(fresh_copies, 0);
}

}  // namespace
}  // namespace moldau::storage::testing
