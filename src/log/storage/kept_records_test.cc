// What a truncation sets aside, and holes that are filled; both with a crash at any moment.
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "record/control.h"
#include "record/placeholder.h"
#include "storage/internal/world_test.h"
#include "storage/table_test.h"

namespace moldau::storage {
namespace kept_records {

using namespace testing;
using Values = std::map<Offset, std::string>;

constexpr LogOptions kSmallSegments{.segment_bytes = 700};

Values set_aside(World& world) {
  Values values;
  for (const std::string& name : world.list("")) {
    if (!parse_dropped_file_name(name)) continue;
    // A whole segment may have zeros behind its batches.
    record::BatchIterator batches(base::SharedBytes::copy_of(world.file(name)));
    base::ByteChain chain;
    while (const auto batch = batches.next().value_or(std::nullopt)) chain.append(batch->bytes());
    values.merge(values_of(chain));
  }
  return values;
}

rt::Task<> cut(Log* log, Offset offset) {
  std::ignore = co_await log->truncate_to(offset, Keep::kCommitted);
}

TEST(DroppedFiles, NamesTellPartitionAndOffsets) {
  const DroppedRecords records{"a.b-c-12", Offset(50), Offset(99), Keep::kUnconfirmed};
  EXPECT_EQ(dropped_file_name(records, 0xabc), "a.b-c-12.50-99.00000abc.unconfirmed");
  EXPECT_EQ(parse_dropped_file_name(dropped_file_name(records, 1)), records);
  EXPECT_EQ(dropped_file_name({std::string(249, 't') + "-0", Offset(1), Offset(2)}, 0).size(),
            255U);
  const base::TopicId topic = base::kMetadataTopicId;
  const auto name = dropped_file_name(records, dropped_history(topic, base::LeaderEpoch(5), 70));
  EXPECT_TRUE(is_dropped_from(name, topic, base::LeaderEpoch(4), 70));
  EXPECT_FALSE(is_dropped_from(name, base::TopicId(), base::LeaderEpoch(4), 70));
  for (const char* other : {"t-0", ".dropped", "t-0.x-1.0.dropped", "t-0.1-2.0.dropped.tmp"}) {
    EXPECT_FALSE(parse_dropped_file_name(other)) << other;
  }
}

// Guards: set-aside
TEST(DroppedFiles, EachRecordIsInTheLogOrSetAsideAfterACrash) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    World world(seed);
    world.start();
    Log* log = world.open("t", 0, kSmallSegments);
    fill(world, *log, 30);
    const Values all = world.read_all(*log);
    const Offset end(seed % 3 == 0 ? 0 : 11);
    world.crash_during(cut(log, end), seed * seed * 40us, sim::CrashKind::kPower);
    world.start();
    log = world.open("t", 0, kSmallSegments);
    ASSERT_TRUE(world.run(0, log->truncate_to(end, Keep::kCommitted)));
    fill(world, *log, 30, LeaderEpoch(1));
    ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*log)));
    EXPECT_EQ(set_aside(world), Values(all.find(end), all.end())) << seed;
  }
}

// Guards: set-aside
TEST(DroppedFiles, OfADeletionHaveItsRecordsAndNoLaterOnes) {
  for (std::int64_t start = 1; start <= 30; ++start) {
    World world(1);
    world.start();
    Log* log = world.open("t", 0, kSmallSegments);
    fill(world, *log, 30);
    log->set_high_watermark(Offset(30));
    const Values all = world.read_all(*log);
    ASSERT_TRUE(world.run(0, log->set_aside_below(Offset(start))));
    fill(world, *log, 3);
    ASSERT_TRUE(world.run(0, log->delete_records_to(Offset(start))));
    world.crash(sim::CrashKind::kPower);
    world.start();
    EXPECT_EQ(set_aside(world), Values(all.begin(), all.find(Offset(start)))) << start;
  }
}

TEST(UnsharedNote, CountsAndEndsWhileItsLogIsNotLoaded) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 5);
  log->set_high_watermark(Offset(5));
  log->begin_unshared(LeaderEpoch(1));
  fill(world, *log, 2, LeaderEpoch(1));
  log->set_high_watermark(Offset(5));
  const LogSpec spec{.partition = log->partition(), .topic_id = log->topic_id(), .options = {}};
  ASSERT_TRUE(world.stop());
  world.start();
  DataDirectory& directory = *world.storage->directories()[0];
  log = world.run(0, world.storage->store(0).open(directory, spec, nullptr)).value();
  ASSERT_FALSE(log->prepared());
  EXPECT_EQ(log->unshared_from(), Offset(5));
  ASSERT_TRUE(world.run(0, log->end_unshared()));
  world.crash(sim::CrashKind::kPower);
  world.start();
  EXPECT_EQ(world.open("t")->unshared_from(), std::nullopt);
}

TEST(MissingStart, ThatAFollowerHasInheritedOutlastsACrash) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  ASSERT_TRUE(world.run(0, log->truncate_fully_and_start_at(Offset(10))));
  log->assign_epoch_start(LeaderEpoch(1), Offset(4));
  fill(world, *log, 2, LeaderEpoch(1));
  world.crash(sim::CrashKind::kPower);
  world.start();
  EXPECT_EQ(world.open("t")->epoch_for_offset(Offset(4)), LeaderEpoch(1));
}

TEST(DroppedFiles, ALogStaysUncutWhileThereIsNoRoomForItsTail) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 30);
  leave_now(world, 0);
  world.simulation.run_for(6s);
  leave_now(world, 0);
  EXPECT_FALSE(world.run(0, log->truncate_to(Offset(10), Keep::kCommitted)));
  expect_dense(world, *log, Offset(0), Offset(30));
  make_space(world);
  EXPECT_TRUE(world.run(0, log->truncate_to(Offset(10), Keep::kCommitted)));
  EXPECT_EQ(set_aside(world).size(), 20U);
}

TEST(DroppedFiles, OnlyUnconfirmedOnesExpireAndNotByTheWallClock) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 30);
  ASSERT_TRUE(world.run(0, log->truncate_to(Offset(20), Keep::kUnconfirmed)));
  ASSERT_TRUE(world.run(0, log->truncate_to(Offset(10), Keep::kCommitted)));
  ASSERT_TRUE(world.stop());
  world.node->shift_wall_clock(2 * kUnconfirmedKeptFor);
  world.start();
  world.simulation.run_for(5s);
  EXPECT_EQ(world.storage->dropped_files().size(), 2U);
  world.node->skip_time(kUnconfirmedKeptFor);
  world.simulation.run_for(5s);
  ASSERT_EQ(world.storage->dropped_files().size(), 1U);
  EXPECT_EQ(world.storage->dropped_files()[0].records,
            (DroppedRecords{"t-0", Offset(10), Offset(19), Keep::kCommitted}));
}

// Offset 3 opens a transaction, which offset 20 aborts. The others hold plain records.
record::StoredBatch batch_at(std::int64_t offset) {
  record::StoredBatch batch = make_batch({.text = std::to_string(offset)});
  if (offset == 3) {
    record::CodecContexts contexts;
    record::BatchBuilder builder({.producer_id = base::ProducerId(1),
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = base::Sequence(0),
                                  .transactional = true});
    EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("3")}));
    batch = *builder.finish(contexts);
  } else if (offset == 20) {
    batch = record::end_txn_batch({.committed = false,
                                   .producer_id = base::ProducerId(1),
                                   .producer_epoch = base::ProducerEpoch(0),
                                   .timestamp = base::Timestamp(1)});
  }
  batch.assign(Offset(offset), LeaderEpoch(0));
  return batch;
}

// As a follower whose leader has lost the offsets 2 to 5.
Log* copy_with_hole(World& world, const LogOptions& options) {
  Log* log = world.open("t", 0, options);
  for (std::int64_t offset = 0; offset < 25; offset += offset == 2 ? 4 : 1) {
    record::StoredBatch batch = batch_at(offset);
    if (offset == 2) {
      log->want(Offset(2));
      batch = record::BatchView::parse(record::placeholder_batch({Offset(2), Offset(6)}, 100))
                  ->stored();
    }
    EXPECT_TRUE(log->append_as_follower(one(std::move(batch))));
  }
  EXPECT_TRUE(world.durable(*log));
  EXPECT_TRUE(world.run(0, log->reopen_loss()));
  return log;
}

// Offset 5 stays lost.
rt::Task<> patch(Log* log) {
  const Holes holes = (co_await log->holes()).value();
  EXPECT_FALSE(holes.unplaced);
  if (holes.all.at(0).from != Offset(2)) co_return;
  std::vector<Patch> patches = {{Offset(2), Offset(5), {batch_at(2), batch_at(3), batch_at(4)}}};
  EXPECT_TRUE(co_await log->fill(std::move(patches), Offset(0)));
}

// Guards: different-damage
TEST(Holes, AFilledRecordKeepsTheFateOfItsTransactionAfterACrash) {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    const LogOptions options = seed % 2 == 0 ? kSmallSegments : LogOptions();
    World world(seed);
    world.start();
    world.crash_during(patch(copy_with_hole(world, options)), seed * seed * 60us,
                       seed % 3 == 0 ? sim::CrashKind::kProcess : sim::CrashKind::kPower);
    world.start();
    Log* log = world.open("t", 0, options);
    world.run(0, patch(log));
    EXPECT_EQ(world.run(0, log->holes())->all, (std::vector<Hole>{{Offset(5), Offset(6)}})) << seed;
    const Values values = world.read_all(*log);
    for (const int offset : {1, 2, 3, 4, 6, 24}) {
      EXPECT_EQ(values.at(Offset(offset)), std::to_string(offset)) << seed;
    }
    const auto aborted = world.run(0, log->aborted_between(Offset(0), Offset(25))).value();
    ASSERT_EQ(aborted.size(), 1U) << seed;
    EXPECT_EQ(aborted[0].first_offset, Offset(3)) << seed;
    EXPECT_TRUE(log->producers().open_transactions().empty()) << seed;
  }
}

TEST(Holes, AGapFromACompactedLogIsNoDamageAfterACrash) {
  World world(1);
  world.start();
  Log* log = copy_with_hole(world, kSmallSegments);
  ASSERT_TRUE(world.run(0, log->holes()));
  ASSERT_TRUE(world.run(0, log->fill({{Offset(2), Offset(6), {batch_at(4)}}}, Offset(20))));
  ASSERT_TRUE(world.run(0, log->settle_loss()));
  world.crash(sim::CrashKind::kPower);
  world.start();
  log = world.open("t", 0, kSmallSegments);
  EXPECT_EQ(world.read_all(*log).at(Offset(4)), "4");
  EXPECT_FALSE(log->lost_from());
  EXPECT_EQ(log->compaction_marks().compacted_upto, Offset(20));
}

// The second of three batches is damaged, and smaller than a placeholder with its record.
Log* open_with_small_damage(World& world, const LogOptions& options) {
  const BatchSpec small{.text = "x"};
  world.start();
  Log* log = world.open("t", 0, options);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(world.append(*log, small));
  EXPECT_TRUE(world.durable(*log));
  EXPECT_TRUE(world.stop());
  EXPECT_LT(make_batch(small).size(), record::kPlaceholderBytes);
  turn_bits(world, "t-0/00000000000000000000.log", 2 * make_batch(small).size() - 2);
  world.start();
  return world.open("t", 0, options);
}

bool yields_placeholder(World& world, Log& log, Offset offset) {
  const auto read = world.run(0, log.read({.from = offset, .upto = log.end_offset()})).value();
  const auto batch = record::BatchView::parse(read.batches.flatten()).value();
  return batch.check_crc() && record::is_placeholder(batch.header()) &&
         batch.header().base_offset == offset && batch.header().record_count == 1;
}

// Guards: different-damage
TEST(Holes, ReadersLearnOfTheSmallestLoss) {
  World world(1);
  Log* log = open_with_small_damage(world, {});
  EXPECT_TRUE(yields_placeholder(world, *log, Offset(1)));
  EXPECT_EQ(world.read_all(*log).at(Offset(2)), "x");
}

// Guards: different-damage
TEST(Holes, CompactionKeepsPlaceholderAndTombstonesWhileTheRecordsAreWanted) {
  World world(1);
  world.options().cleaner = CleanerOptions{.dedupe_bytes = 10'000, .backoff = 200ms};
  Log* log = open_with_small_damage(world, {.segment_bytes = 400,
                                            .cleanup_delete = false,
                                            .cleanup_compact = true,
                                            .min_dirty_ratio = 0.01,
                                            .delete_retention = 100ms});
  const auto compact = [&] {
    for (int i = 0; i < 30; ++i) {
      ASSERT_TRUE(
          log->append_as_leader(table_write(std::to_string(i), std::nullopt, base::Timestamp(1)),
                                LeaderEpoch(0), logstate::AppendOrigin::kClient));
      ASSERT_TRUE(world.durable(*log));
      log->set_high_watermark(log->end_offset());
      world.simulation.run_for(300ms);
    }
  };
  ASSERT_TRUE(yields_placeholder(world, *log, Offset(1)));
  ASSERT_TRUE(world.run(0, log->holes()));
  ASSERT_TRUE(world.run(0, log->settle_loss()));
  compact();
  EXPECT_GT(log->cleaned_upto(), Offset(10));
  EXPECT_TRUE(yields_placeholder(world, *log, Offset(1)));
  EXPECT_EQ(log->compaction_marks().purged_upto, Offset(0));
  ASSERT_TRUE(world.run(0, log->forget_wanted(log->wanted())));
  compact();
  EXPECT_FALSE(yields_placeholder(world, *log, Offset(1)));
  EXPECT_GT(log->compaction_marks().purged_upto, Offset(10));
}

}  // namespace kept_records
}  // namespace moldau::storage
