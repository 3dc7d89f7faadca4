// Compaction of a running node: what readers see, what the directory holds, and crashes.
#include <gtest/gtest.h>

#include "record/control.h"
#include "storage/internal/cleaner/compaction_world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

StorageOptions quick_cleaner() {
  StorageOptions options;
  options.cleaner = CleanerOptions{.backoff = base::Milliseconds64(100)};
  return options;
}

LogOptions compacted() {
  return {.segment_bytes = 2'000,
          .index_interval_bytes = 200,
          .cleanup_delete = false,
          .cleanup_compact = true,
          .file_delete_delay = base::Milliseconds64(50)};
}

void put(World& world, Log& log, const std::string& key, const std::string& value) {
  record::CodecContexts contexts;
  record::BatchBuilder builder({});
  ASSERT_TRUE(builder
                  .add({.timestamp = world.node->loop(0).wall_now(),
                        .key = base::as_bytes(key),
                        .value = base::as_bytes(value)})
                  .has_value());
  ASSERT_TRUE(log.append_as_leader(*builder.finish(contexts), LeaderEpoch(0),
                                   logstate::AppendOrigin::kClient)
                  .has_value());
}

// `rounds` values for each of ten keys.
void put_rounds(World& world, Log& log, int rounds) {
  for (int i = 0; i < 10 * rounds; ++i) {
    put(world, log, "key" + std::to_string(i % 10), "value" + std::to_string(i));
  }
  ASSERT_TRUE(world.durable(log).has_value());
  log.set_high_watermark(log.durable_end());
}

std::map<Offset, KeyedRecord> records_of(World& world, Log& log) {
  std::map<Offset, KeyedRecord> records;
  for (Offset from = log.log_start_offset(); from < log.end_offset();) {
    const auto part =
        world.run(0, log.read({.from = from, .upto = log.end_offset(), .bytes_max = 4'096}));
    EXPECT_TRUE(part.has_value()) << part.error().message;
    if (!part || part->next_offset <= from) break;
    records.merge(keyed_records(part->batches));
    from = part->next_offset;
  }
  return records;
}

TEST(CompactionRun, ShrinksALogToItsNewestValues) {
  World world(1, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_rounds(world, *log, 100);
  const std::uint64_t before = log->size_bytes();
  const std::size_t segments = log->describe().segment_count;
  const auto map_bytes = [&] { return world.storage->store(0).stats().cleaner_map_bytes; };
  EXPECT_TRUE(world.simulation.run_until([&] { return map_bytes() > 0; }, 2s));
  world.simulation.run_for(2s);
  EXPECT_EQ(map_bytes(), 0U);
  EXPECT_LT(log->size_bytes(), before / 10);
  // What has become small is put together by the next run.
  put_rounds(world, *log, 20);
  world.simulation.run_for(2s);
  EXPECT_LT(log->describe().segment_count, segments / 2);
  EXPECT_EQ(log->end_offset(), Offset(1'200));
  const auto records = records_of(world, *log);
  EXPECT_LT(records.size(), 100U);
  for (std::int64_t i = 1'190; i < 1'200; ++i) {
    ASSERT_TRUE(records.contains(Offset(i)));
    EXPECT_EQ(records.at(Offset(i)).value, "value" + std::to_string(i % 200));
  }
  // Its indexes still find what is there.
  const auto found = world.run(0, log->offset_for_timestamp(base::Timestamp(0), log->end_offset()));
  ASSERT_TRUE(found.has_value() && found->has_value());
  EXPECT_EQ((*found)->offset, records.begin()->first);
  const LogStoreStats stats = world.storage->store(0).stats();
  EXPECT_GT(stats.cleaner_runs, 1U);
  EXPECT_GT(stats.cleaner_read_bytes, stats.cleaner_written_bytes);
  EXPECT_EQ(stats.cleaner_left_bytes, 0U);
  EXPECT_EQ(stats.dirty_bytes, 0U);
}

// Regression: a cleaner that came to where damage had been taken out meanwhile gave the log up.
TEST(CompactionRun, GoesOnBehindDamageThatAReaderMet) {
  StorageOptions options = quick_cleaner();
  options.cleaner->io_buffer_bytes = 200;
  options.cleaner->io_bytes_per_second = 2'000;
  options.store.tail_cache_bytes_max = 0;
  World world(1, options);
  world.start();
  Log* log = world.open("t", 0, compacted());
  for (int i = 0; i < 60; ++i) {
    put(world, *log, "key" + std::to_string(i % 10), std::string(100, 'v'));
  }
  ASSERT_TRUE(world.durable(*log).has_value());
  log->set_high_watermark(log->durable_end());
  const auto stats = [&] { return world.storage->store(0).stats(); };
  ASSERT_TRUE(world.simulation.run_until([&] { return stats().cleaner_read_bytes > 0; }, 5s));
  // The last batch of the segment that is being read: what stands for it is smaller.
  const std::string segment = "t-0/00000000000000000000.log";
  turn_bits(world, segment, world.file(segment).size() - 10);
  records_of(world, *log);
  EXPECT_EQ(stats().damaged_ranges, 1U);
  EXPECT_EQ(stats().cleaner_runs, 0U);
  world.simulation.run_for(1min);
  EXPECT_EQ(stats().uncleanable_logs, 0U);
  EXPECT_GE(stats().cleaner_runs, 1U);
}

// The next start knows what is clean, and the directory holds nothing half done.
TEST(CompactionRun, IsRememberedByTheNextStart) {
  World world(1, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_rounds(world, *log, 50);
  world.simulation.run_for(2s);
  const auto records = records_of(world, *log);
  ASSERT_TRUE(world.stop().has_value());
  EXPECT_EQ(world.checkpoint("cleaner-offset-checkpoint").substr(0, 4), "t 0 ");
  for (const std::string& name : world.list("t-0")) {
    EXPECT_FALSE(name.ends_with(".cleaned") || name.ends_with(".swap")) << name;
  }
  world.start();
  log = world.open("t", 0, compacted());
  EXPECT_TRUE(records_of(world, *log) == records);
  world.simulation.run_for(2s);
  EXPECT_EQ(world.storage->store(0).stats().cleaner_runs, 0U);
}

// What lies before is gone, so that no batch says where the log ends.
TEST(CompactionRun, TruncationIntoAGapKeepsTheEnd) {
  for (const bool stops : {true, false}) {
    World world(1, quick_cleaner());
    world.start();
    Log* log = world.open("t", 0, compacted());
    put_rounds(world, *log, 50);
    world.simulation.run_for(2s);
    const auto records = records_of(world, *log);
    // A place behind the beginning of a cleaned segment, where two records had been.
    const Offset offset = records.begin()->first - 2;
    ASSERT_GT(offset, Offset(0));
    ASSERT_TRUE(world.run(0, log->truncate_to(offset)).has_value());
    EXPECT_EQ(log->end_offset(), offset);
    if (stops) {
      ASSERT_TRUE(world.stop().has_value());
    } else {
      world.crash(sim::CrashKind::kPower);
    }
    world.start();
    log = world.open("t", 0, compacted());
    EXPECT_EQ(log->end_offset(), offset);
    put_rounds(world, *log, 1);
    EXPECT_EQ(records_of(world, *log).begin()->first, offset);
  }
}

TEST(CompactionRun, LeavesOtherLogsAlone) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  options.cleanup_compact = false;
  Log* log = world.open("t", 0, options);
  put_rounds(world, *log, 20);
  world.simulation.run_for(2s);
  EXPECT_EQ(records_of(world, *log).size(), 200U);
  // A changed configuration counts at once.
  options.cleanup_compact = true;
  log->set_options(options);
  world.simulation.run_for(2s);
  EXPECT_LT(records_of(world, *log).size(), 50U);
}

// Regression: a reader took the gaps for damage, since no compaction of the log had ended.
TEST(CompactionRun, LeavesNoDamageWhenThePolicyChangesDuringTheFirstRun) {
  StorageOptions slow = quick_cleaner();
  slow.cleaner->io_bytes_per_second = 20'000;
  slow.store.tail_cache_bytes_max = 0;
  World world(1, slow);
  world.start();
  LogOptions options = compacted();
  // A log that is opened as compacted expects gaps anyway.
  options.cleanup_compact = false;
  Log* log = world.open("t", 0, options);
  put_rounds(world, *log, 100);
  const std::uint64_t before = log->size_bytes();
  log->set_options(compacted());
  ASSERT_TRUE(world.simulation.run_until([&] { return log->size_bytes() < before; }, 1min));
  log->set_options(options);
  world.simulation.run_for(2s);
  ASSERT_LT(log->cleaned_upto(), Offset(0));
  const auto records = records_of(world, *log);
  EXPECT_LT(records.size(), 1000U);
  EXPECT_TRUE(records.contains(Offset(999)));
  EXPECT_FALSE(log->lost_from().has_value());
  EXPECT_TRUE(log->wanted().empty());
}

// log.cleaner.* may change while the node runs: how many logs at a time, and how fast.
TEST(CompactionRun, FollowsSettingsThatChangeMeanwhile) {
  const base::Milliseconds64 backoff(100);
  StorageOptions options;
  options.cleaner = CleanerOptions{.threads = 0, .backoff = backoff};
  World world(1, std::move(options));
  world.start();
  Log* log = world.open("t", 0, compacted());
  const auto runs_in = [&](base::Duration time) {
    const std::uint64_t before = world.storage->store(0).stats().cleaner_runs;
    world.simulation.run_for(time);
    return world.storage->store(0).stats().cleaner_runs - before;
  };
  put_rounds(world, *log, 100);
  EXPECT_EQ(runs_in(2s), 0U);
  world.storage->set_cleaner({.threads = 1, .backoff = backoff});
  EXPECT_GT(runs_in(2s), 0U);
  // Ten seconds for one segment, seven minutes for all.
  world.storage->set_cleaner({.threads = 1, .io_bytes_per_second = 200, .backoff = backoff});
  put_rounds(world, *log, 50);
  EXPECT_EQ(runs_in(5s), 0U);
  EXPECT_GT(runs_in(20min), 0U);
  // A run that is under way goes on at the new rate at once.
  put_rounds(world, *log, 50);
  EXPECT_EQ(runs_in(5s), 0U);
  world.storage->set_cleaner({.threads = 1, .backoff = backoff});
  EXPECT_GT(runs_in(2s), 0U);
  world.storage->set_cleaner({.threads = 0, .backoff = backoff});
  world.simulation.run_for(2s);
  put_rounds(world, *log, 100);
  EXPECT_EQ(runs_in(1min), 0U);
}

TEST(CompactionRun, TellsItsProgressAndTheAgeOfWhatIsDirty) {
  const base::Milliseconds64 backoff(100);
  World world(1, {.cleaner = CleanerOptions{.threads = 0, .backoff = backoff}});
  world.start();
  Log* log = world.open("t", 0, compacted());
  const auto stats_after = [&](base::Duration time) {
    world.simulation.run_for(time);
    return world.storage->store(0).stats();
  };
  put_rounds(world, *log, 50);
  world.simulation.run_for(1min);
  world.storage->set_cleaner({.threads = 1, .io_bytes_per_second = 200, .backoff = backoff});
  const LogStoreStats early = stats_after(5s);
  EXPECT_GT(early.dirty_bytes, log->size_bytes() * 9 / 10);
  EXPECT_GE(early.oldest_dirty_ms, 65'000);
  EXPECT_LT(early.oldest_dirty_ms, 70'000);
  const LogStoreStats later = stats_after(1min);
  EXPECT_GT(later.cleaner_left_bytes, 0U);
  EXPECT_LT(later.cleaner_left_bytes, early.cleaner_left_bytes);
  const LogStoreStats done = stats_after(20min);
  EXPECT_EQ(done.cleaner_left_bytes, 0U);
  EXPECT_EQ(done.oldest_dirty_ms, 0);
}

TEST(CompactionRun, WaitsForTheHighWatermarkAndTheMinimumLag) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  options.min_compaction_lag = base::Milliseconds64(10'000);
  Log* log = world.open("t", 0, options);
  put_rounds(world, *log, 20);
  world.simulation.run_for(2s);
  EXPECT_EQ(records_of(world, *log).size(), 200U);
  world.simulation.run_for(10s);
  EXPECT_LT(records_of(world, *log).size(), 50U);

  Log* other = world.open("other", 0, compacted(), 101);
  put_rounds(world, *other, 20);
  other->set_high_watermark(Offset(100));
  world.simulation.run_for(2s);
  const auto records = records_of(world, *other);
  EXPECT_EQ(std::distance(records.lower_bound(Offset(100)), records.end()), 100);
  EXPECT_LT(records.size(), 200U);
}

// Their timestamps may be later than those of the dirty records that replace them.
TEST(CompactionRun, SparesProtectedRecordsThatItHasBeenThrough) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  Log* log = world.open("t", 0, options);
  put_rounds(world, *log, 20);
  world.simulation.run_for(2s);
  ASSERT_TRUE(log->roll().has_value());
  world.simulation.run_for(2s);
  const std::size_t kept = records_of(world, *log).size();
  options.protected_age = options.min_compaction_lag = base::Milliseconds64(20'000);
  log->set_options(options);
  record::CodecContexts contexts;
  for (int i = 0; i < 200; ++i) {
    record::BatchBuilder builder({});
    const std::string key = "key" + std::to_string(i % 10);
    ASSERT_TRUE(builder.add({.timestamp = world.node->loop(0).wall_now() - 60'000,
                             .key = base::as_bytes(key),
                             .value = base::as_bytes("late")}));
    ASSERT_TRUE(log->append_as_leader(*builder.finish(contexts), LeaderEpoch(0),
                                      logstate::AppendOrigin::kClient));
  }
  put_rounds(world, *log, 0);
  world.simulation.run_for(5s);
  EXPECT_EQ(records_of(world, *log).size(), kept + 200);
  world.simulation.run_for(20s);
  EXPECT_LT(records_of(world, *log).size(), 100U);
}

TEST(CompactionRun, GivesUpWhenAHoldComes) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  Log* log = world.open("t", 0, options);
  put_rounds(world, *log, 100);
  const auto runs = [&] { return world.storage->store(0).stats().cleaner_map_bytes > 0; };
  ASSERT_TRUE(world.simulation.run_until(runs, 2s));
  options.protected_age = base::Milliseconds64::max();
  log->set_options(options);
  world.simulation.run_for(5s);
  EXPECT_EQ(records_of(world, *log).size(), 1000U);
}

TEST(CompactionRun, TheMinimumLagProtectsRecordsWithoutATimestamp) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  options.min_compaction_lag = base::Milliseconds64(10'000);
  Log* log = world.open("t", 0, options);
  record::CodecContexts contexts;
  for (int i = 0; i < 100; ++i) {
    record::BatchBuilder builder({});
    ASSERT_TRUE(builder.add({.timestamp = base::kNoTimestamp,
                             .key = base::as_bytes("k"),
                             .value = base::as_bytes("v")}));
    ASSERT_TRUE(log->append_as_leader(*builder.finish(contexts), LeaderEpoch(0),
                                      logstate::AppendOrigin::kClient));
  }
  ASSERT_TRUE(world.durable(*log).has_value());
  log->set_high_watermark(log->durable_end());
  world.simulation.run_for(2s);
  EXPECT_EQ(records_of(world, *log).size(), 100U);
  world.simulation.run_for(10s);
  EXPECT_LT(records_of(world, *log).size(), 50U);
}

// Regression: it was looked at again after an hour.
TEST(CompactionRun, ALogThatNobodyUsesKeepsItsDeadline) {
  World world(1, quick_cleaner());
  world.start();
  LogOptions options = compacted();
  options.min_compaction_lag = base::Milliseconds64(10'000);
  options.max_compaction_lag = base::Milliseconds64(11'000);
  put_rounds(world, *world.open("t", 0, options), 20);
  ASSERT_TRUE(world.stop().has_value());
  world.start();
  LogStore& store = world.storage->store(0);
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100)),
                     .options = options};
  ASSERT_TRUE(world.run(0, store.open(*world.storage->directories()[0], spec, nullptr)));
  world.simulation.run_for(5s);
  EXPECT_EQ(store.stats().cleaner_runs, 0U);
  world.simulation.run_for(8s);
  EXPECT_GT(store.stats().cleaner_runs, 0U);
}

// Its log has one segment, in which a value has replaced "secret".
class IdleCompaction : public ::testing::Test {
 protected:
  IdleCompaction() {
    options_.max_compaction_lag = base::Milliseconds64(10'000);
    world_.start();
    log_ = world_.open("t", 0, options_);
    put(world_, *log_, "key0", "secret");
    put_rounds(world_, *log_, 1);
  }
  void restart_without_use() {
    ASSERT_TRUE(world_.stop().has_value());
    world_.start();
    const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                       .topic_id = base::TopicId(uuid(100)),
                       .options = options_};
    DataDirectory& directory = *world_.storage->directories()[0];
    log_ = world_.run(0, world_.storage->store(0).open(directory, spec, nullptr)).value();
  }
  bool has_secret_after(base::Duration time) {
    world_.simulation.run_for(time);
    return world_.file("t-0/00000000000000000000.log").contains("secret");
  }

  World world_{1, quick_cleaner()};
  LogOptions options_ = compacted();
  Log* log_ = nullptr;
};

// Guards: crash
TEST_F(IdleCompaction, KeepsTheMaximumLagWithOneRun) {
  EXPECT_TRUE(has_secret_after(9s));
  EXPECT_FALSE(has_secret_after(2s));
  world_.simulation.run_for(30s);
  EXPECT_EQ(world_.storage->store(0).stats().cleaner_runs, 1U);
  world_.crash(sim::CrashKind::kPower);
  world_.start();
  log_ = world_.open("t", 0, options_);
  EXPECT_EQ(log_->end_offset(), Offset(11));
  EXPECT_EQ(log_->describe().segment_count, 2U);
  EXPECT_EQ(records_of(world_, *log_).size(), 10U);
}

TEST_F(IdleCompaction, LoadsALogThatNobodyUses) {
  restart_without_use();
  EXPECT_TRUE(has_secret_after(8s));
  EXPECT_FALSE(log_->prepared());
  EXPECT_FALSE(has_secret_after(3s));
}

TEST_F(IdleCompaction, AFollowerWaitsOnlyForItsLeader) {
  options_.follows = true;
  restart_without_use();
  EXPECT_TRUE(has_secret_after(12s));
  restart_without_use();
  EXPECT_TRUE(has_secret_after(1s));
  log_->set_compaction_limits({.compacted_upto = Offset(11)});
  EXPECT_FALSE(has_secret_after(1s));
}

TEST_F(IdleCompaction, RollsNothingWithoutAMaximumLag) {
  log_->set_options(compacted());
  EXPECT_TRUE(has_secret_after(30s));
  EXPECT_EQ(world_.marks("segment rolled"), 0U);
}

TEST(CompactionRun, TakesDamageOutAndGoesOn) {
  World world(1, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_rounds(world, *log, 20);
  struct Damage {
    static rt::Task<bool> one(rt::Disk& disk, std::string path) {
      const auto file = co_await disk.open(path, rt::OpenMode::kReadWrite);
      const std::byte byte{0x55};
      co_return (co_await disk.write_at(*file, 100, base::Bytes(&byte, 1))).has_value();
    }
  };
  const std::string path = std::string(kPath) + "/t-0/00000000000000000000.log";
  ASSERT_TRUE(world.run(0, Damage::one(world.node->disk(), path)));
  world.simulation.run_for(2s);
  const LogStoreStats stats = world.storage->store(0).stats();
  EXPECT_EQ(stats.uncleanable_logs, 0U);
  EXPECT_EQ(stats.damaged_ranges, 1U);
  EXPECT_EQ(stats.lost_offsets, 1U);
  EXPECT_LT(records_of(world, *log).size(), 50U);
  EXPECT_FALSE(world.file("t-0/00000000000000000001.damaged").empty());
}

void remove_file(World& world, const std::string& name) {
  std::ignore = world.run(0, world.node->disk().remove(std::string(kPath) + "/" + name));
}

// Recovery took the first gap for lost records and deleted all that lay behind it.
TEST(CompactionRun, GapsOutliveLostCheckpoints) {
  World world(1, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_rounds(world, *log, 50);
  world.simulation.run_for(2s);
  const auto records = records_of(world, *log);
  ASSERT_LT(records.size(), 50U);
  // The same process, another use.
  ASSERT_TRUE(world.run(0, world.storage->store(0).close(*log)).has_value());
  log = world.open("t", 0, compacted());
  EXPECT_TRUE(records_of(world, *log) == records);
  world.crash(sim::CrashKind::kPower);
  remove_file(world, "recovery-point-offset-checkpoint");
  remove_file(world, "cleaner-offset-checkpoint");
  world.start();
  world.crash(sim::CrashKind::kPower);  // Before the log was recovered.
  world.start();
  log = world.open("t", 0, compacted());
  EXPECT_TRUE(records_of(world, *log) == records);
}

// What compaction leaves of a producer's last batches has no records, and so no time.
TEST(CompactionRun, TheTimeAtAnOffsetIsThatOfARecord) {
  World world(5, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  const std::string key = "key0";  // put_rounds() has newer values of it
  for (int i = 0; i < 6; ++i) {
    record::CodecContexts contexts;
    record::BatchBuilder builder({.producer_id = base::ProducerId(9),
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = base::Sequence(i)});
    ASSERT_TRUE(builder
                    .add({.timestamp = world.node->loop(0).wall_now(),
                          .key = base::as_bytes(key),
                          .value = base::as_bytes(key)})
                    .has_value());
    ASSERT_TRUE(log->append_as_leader(*builder.finish(contexts), LeaderEpoch(0),
                                      logstate::AppendOrigin::kClient)
                    .has_value());
  }
  put_rounds(world, *log, 50);
  world.simulation.run_for(2s);
  const Offset first = records_of(world, *log).begin()->first;
  ASSERT_GT(first, Offset(6));
  const auto time = world.run(0, log->time_at(Offset(0)));
  ASSERT_TRUE(time.has_value() && time->has_value());
  EXPECT_EQ(*time, *world.run(0, log->time_at(first)));
}

// As a follower gets it.
void put_aborted(Log& log, base::ProducerId producer) {
  const std::string text = "aborted";
  record::CodecContexts contexts;
  record::BatchBuilder builder({.producer_id = producer,
                                .producer_epoch = base::ProducerEpoch(0),
                                .base_sequence = base::Sequence(0),
                                .transactional = true});
  ASSERT_TRUE(
      builder.add({.key = base::as_bytes(text), .value = base::as_bytes(text)}).has_value());
  std::vector<record::StoredBatch> batches = one(*builder.finish(contexts));
  batches.push_back(
      record::end_txn_batch({.producer_id = producer, .producer_epoch = base::ProducerEpoch(0)}));
  batches[0].assign(Offset(0), LeaderEpoch(0));
  batches[1].assign(Offset(1), LeaderEpoch(0));
  ASSERT_TRUE(log.append_as_follower(std::move(batches)).has_value());
}

rt::Task<> read_committed_always(Log& log, rt::Loop& loop, rt::StopToken token,
                                 std::string& problem) {
  while (!token.stop_requested() && problem.empty()) {
    const auto part = co_await log.read_committed({.upto = log.end_offset(), .bytes_max = 4'096});
    if (!part) problem = part.error().message;
    co_await rt::sleep_for(loop, 10us, token);
  }
}

void expect_aborted_found(std::uint64_t seed) {
  World world(seed);
  world.options().cleaner.reset();
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_aborted(*log, base::ProducerId(9));
  put_rounds(world, *log, 50);
  ASSERT_TRUE(world.stop().has_value());
  // As Apache Kafka leaves it.
  const auto entry = logstate::encode_aborted_txn({.producer_id = base::ProducerId(9),
                                                   .first_offset = Offset(0),
                                                   .last_offset = Offset(1),
                                                   .last_stable_offset = Offset(2)});
  world
      .run(0, rt::write_file_atomically(world.node->disk(),
                                        std::string(kPath) + "/t-0/00000000000000000000.txnindex",
                                        base::SharedBytes::copy_of(base::Bytes(entry))))
      .value();
  world.options().cleaner = quick_cleaner().cleaner;
  world.start();
  log = world.open("t", 0, compacted());
  log->set_high_watermark(log->end_offset());
  rt::Loop& loop = world.node->loop(0);
  rt::Scope scope(loop);
  std::string problem;
  scope.spawn(read_committed_always(*log, loop, scope.token(), problem));
  world.simulation.run_for(300ms);
  scope.stop();
  world.run(0, scope.join());
  EXPECT_EQ(problem, "");
  EXPECT_GT(world.marks("segments replaced"), 0U);
  EXPECT_FALSE(records_of(world, *log).contains(Offset(0)));
}

// The index of aborted transactions is not under its name yet while a segment takes its place.
TEST(CompactionRun, AbortedTransactionsAreFoundMeanwhile) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    expect_aborted_found(seed);
  }
}

// Without its index an aborted transaction would count, and delete what was committed.
TEST(CompactionRun, CompletesATransactionIndexFirst) {
  World world(1, quick_cleaner());
  world.start();
  Log* log = world.open("t", 0, compacted());
  put_aborted(*log, base::ProducerId(9));
  ASSERT_TRUE(world.stop().has_value());
  ASSERT_TRUE(world.run(0, world.node->disk().remove("/data/t-0/00000000000000000000.txnindex")));
  world.start();
  log = world.open("t", 0, compacted());
  put_rounds(world, *log, 50);
  world.simulation.run_for(2s);
  EXPECT_EQ(world.marks("transaction index rebuilt"), 1U);
  EXPECT_GT(world.marks("segments replaced"), 0U);
  EXPECT_FALSE(records_of(world, *log).contains(Offset(0)));
  EXPECT_EQ(world.storage->store(0).stats().uncleanable_logs, 0U);
}

// A log that nobody uses is compacted when there is room for it, and does not stay in memory.
TEST(CompactionRun, NeedsRoomBesideTheReserve) {
  for (const std::uint64_t room : {std::uint64_t{30'000}, std::uint64_t{3'000'000}}) {
    SCOPED_TRACE(room);
    World world(1);
    world.options().cleaner.reset();
    world.options().reserve_bytes = 1'000'000;
    world.start();
    LogOptions options = compacted();
    options.segment_bytes = 40'000;
    put_rounds(world, *world.open("t", 0, options), 100);
    ASSERT_TRUE(world.stop().has_value());
    world.options().cleaner = quick_cleaner().cleaner;
    // What the journal takes is there already.
    const auto space = world.run(0, world.node->disk().space(std::string(kPath))).value();
    world.node->disk_options().capacity_bytes =
        space.total_bytes - space.free_bytes + 2 * world.options().reserve_bytes + room;
    world.start();
    const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                       .topic_id = base::TopicId(uuid(100)),
                       .options = options};
    LogStore& store = world.storage->store(0);
    Log* log = *world.run(0, store.open(**world.storage->place(spec), spec, nullptr));
    world.simulation.run_for(2s);
    EXPECT_FALSE(log->prepared());
    EXPECT_EQ(world.marks("segments replaced") > 0, room > 1'000'000);
    EXPECT_EQ(store.stats().uncleanable_logs, 0U);
  }
}

// Seed 1 of the scenario year: the replaced segments took the room, and no run came to its end.
TEST(CompactionRun, FinishesALogThatIsLargerThanTheFreeSpace) {
  World world(1, quick_cleaner());
  world.options().reserve_bytes = 1'000'000;
  world.start();
  LogOptions options = compacted();
  options.segment_bytes = 40'000;
  options.file_delete_delay = 1min;
  Log* log = world.open("t", 0, options);
  for (int i = 0; i < 40; ++i) put(world, *log, std::to_string(i), std::string(10'000, 'v'));
  ASSERT_TRUE(world.durable(*log).has_value());
  world.simulation.run_for(1s);
  const auto space = world.run(0, world.node->disk().space(std::string(kPath))).value();
  world.node->disk_options().capacity_bytes =
      space.total_bytes - space.free_bytes + 2 * world.options().reserve_bytes + 150'000;
  world.simulation.run_for(6s);
  log->set_high_watermark(log->durable_end());
  world.simulation.run_for(20s);
  EXPECT_GT(world.storage->store(0).stats().cleaner_runs, 0U);
  EXPECT_EQ(records_of(world, *log).size(), 40U);
}

TEST(RemovedLog, LeavesNeitherItsIndexesNorItsNameInMemory) {
  World world(1, quick_cleaner());
  world.start();
  LogStore& store = world.storage->store(0);
  Log* log = world.open("t", 0, compacted());
  for (int i = 0; i < 60; ++i) put(world, *log, std::to_string(i), std::string(100, 'v'));
  put_rounds(world, *log, 1);
  world.simulation.run_for(2s);
  ASSERT_TRUE(world.run(0, log->offset_for_timestamp(base::Timestamp(0), log->end_offset())));
  ASSERT_GT(store.stats().index_bytes, 0U);
  ASSERT_TRUE(world.run(0, store.remove(*log)).has_value());
  world.simulation.run_for(61s);
  EXPECT_EQ(store.stats().index_bytes, 0U);
  // Only for a name that it remembers does the store look for files.
  sim::DiskFaults& faults = world.node->disk_faults();
  faults.error_path = "/t-0";
  faults.open_errors = faults.info_errors = faults.list_errors = 1'000'000;
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(101))};
  EXPECT_TRUE(world.run(0, store.open(**world.storage->place(spec), spec, nullptr)).has_value());
}

TEST(CompactionRun, KeepsWhatCountsThroughCrashes) {
  std::map<std::string, std::uint64_t> marks;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CompactionWorld world(seed);
    world.run();
    ASSERT_EQ(world.problem(), "") << "seed " << seed;
    for (const auto& [name, count] : world.world().simulation.marks()) marks[name] += count;
  }
  for (const char* mark :
       {"segments replaced", "compaction taken back", "compaction ended at a start"}) {
    EXPECT_GT(marks[mark], 0U) << mark;
  }
  for (const char* mark : {"journal entry refused", "journal damaged", "damaged segment",
                           "log failed", "records below the log start dropped"}) {
    EXPECT_EQ(marks[mark], 0U) << mark;
  }
}

}  // namespace
}  // namespace moldau::storage
