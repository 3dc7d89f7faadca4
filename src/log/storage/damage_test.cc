// Bits that turn and files that end too early, anywhere in a data directory: whatever was not
// damaged is served as it was written, and what is lost is told.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "record/placeholder.h"
#include "rt/scope.h"
#include "storage/internal/file_names.h"
#include "storage/internal/world_test.h"
#include "storage/log_check.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::int64_t kWritten = 120;

LogOptions small_segments() { return {.segment_bytes = 2'500, .index_interval_bytes = 300}; }

std::string written_value(std::int64_t offset) {
  return std::to_string(offset) + std::string(static_cast<std::size_t>(offset * 37 % 150), '.');
}

// One record a batch, ten milliseconds apart.
void write_records(World& world, Log& log, std::int64_t first_time) {
  for (std::int64_t i = 0; i < kWritten; ++i) {
    ASSERT_TRUE(world.append(log, {.timestamp = first_time + 10 * i, .text = written_value(i)})
                    .has_value());
    if (i % 7 == 0) ASSERT_TRUE(world.durable(log).has_value());
  }
  ASSERT_TRUE(world.durable(log).has_value());
  log.set_high_watermark(log.end_offset());
}

using RecordValues = std::map<Offset, std::string>;

void add_values(const base::ByteChain& chain, RecordValues& values) {
  record::CodecContexts contexts;
  record::BatchIterator batches(chain.flatten());
  for (;;) {
    const auto batch = batches.next();
    ASSERT_TRUE(batch.has_value());
    if (!batch->has_value()) break;
    ASSERT_TRUE((*batch)->check_crc().has_value());
    if (record::is_placeholder((*batch)->header())) continue;
    auto reader = record::RecordReader::open(**batch, contexts);
    ASSERT_TRUE(reader.has_value());
    record::RecordView record;
    while (reader->next(record).value_or(false)) {
      values[record.offset] = std::string(base::as_text(record.value.value_or(base::Bytes{})));
    }
  }
}

Result<ReadResult> read_at(World& world, Log& log, Offset from) {
  return world.run(
      0,
      log.read(
          {.from = from, .upto = log.end_offset(), .bytes_max = 700, .at_least_one_batch = true}));
}

// All that a consumer gets, from the beginning to the end.
RecordValues consumed(World& world, Log& log) {
  RecordValues values;
  Offset from = log.log_start_offset();
  while (from < log.end_offset()) {
    const auto part = read_at(world, log, from);
    EXPECT_TRUE(part.has_value()) << part.error().message;
    if (!part || part->next_offset == from) break;
    add_values(part->batches, values);
    from = part->next_offset;
  }
  EXPECT_EQ(from, log.end_offset()) << "a consumer does not get on";
  return values;
}

// The offsets whose batches a part of a segment file holds.
std::set<Offset> offsets_in(const std::string& segment, std::uint64_t from, std::uint64_t upto) {
  std::set<Offset> offsets;
  record::BatchIterator batches(base::SharedBytes::copy_of(segment));
  for (;;) {
    const std::size_t at = batches.position();
    const auto batch = batches.next();
    if (!batch || !batch->has_value()) return offsets;
    if (batches.position() > from && at < upto) offsets.insert((*batch)->header().base_offset);
  }
}

struct Hit {
  std::string path;
  sim::Damage kind = sim::Damage::kFlippedBit;
  std::set<Offset> offsets;  // whose batches were damaged
};

// While the node is down. Not of what says whose the directory is, and not of the journal, which
// stands in for segments and not the other way round.
Hit hit_some_file(World& world, base::Rng& rng,
                  const std::map<std::string, std::string>& segments) {
  auto files = world.node->files(kPath);
  std::erase_if(files, [](const std::string& path) {
    return path.ends_with("meta.properties") || path.ends_with(".lock") ||
           path.find("/moldau.") != std::string::npos;
  });
  for (;;) {
    Hit hit{.path = files[rng.below(files.size())],
            .kind = rng.chance(1, 2) ? sim::Damage::kFlippedBit : sim::Damage::kCut};
    const auto position = world.node->damage(hit.path, hit.kind);
    if (!position) continue;  // It was empty.
    const auto segment = segments.find(hit.path);
    if (segment == segments.end()) return hit;
    const std::uint64_t upto = hit.kind == sim::Damage::kCut ? UINT64_MAX : *position + 1;
    hit.offsets = offsets_in(segment->second, *position, upto);
    return hit;
  }
}

std::map<std::string, std::string> segments_of(World& world) {
  std::map<std::string, std::string> segments;
  for (const std::string& name : world.list("t-0")) {
    if (name.ends_with(".log")) {
      segments[std::string(kPath) + "/t-0/" + name] = world.file("t-0/" + name);
    }
  }
  return segments;
}

struct Quiet final : CheckListener {
  void passed(std::uint64_t bytes, std::uint64_t /*records*/) override { total += bytes; }
  std::uint64_t total = 0;
};

// How many records a check of the files misses. It changes nothing.
std::uint64_t missed_by_check(World& world) {
  const auto notes = world.run(0, read_notes(world.node->disk(), std::string(kPath)));
  EXPECT_TRUE(notes.has_value());
  Quiet listener;
  const auto checked = world.run(
      0, check_log(world.node->loop(0), std::string(kPath) + "/t-0", *notes, false, listener));
  EXPECT_TRUE(checked.has_value());
  std::uint64_t missed = 0;
  for (const LogFinding& finding : checked->findings) {
    missed += static_cast<std::uint64_t>(finding.upto - finding.from);
  }
  return missed;
}

class DamageOfAnyFile : public ::testing::TestWithParam<bool> {};

TEST_P(DamageOfAnyFile, TakesNoMoreThanTheDamagedBatches) {
  const bool clean = GetParam();
  std::map<std::string, std::uint64_t> marks;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    base::Rng rng(seed);
    World world(seed);
    world.options().store.tail_cache_bytes_max = 0;
    world.start();
    Log* log = world.open("t", 0, small_segments());
    const std::int64_t first_time = now_of(world);
    write_records(world, *log, first_time);
    if (clean) {
      ASSERT_TRUE(world.stop().has_value());
    } else {
      world.simulation.run_for(6s);  // The high watermark is in its checkpoint.
    }
    const auto segments = segments_of(world);
    world.node->crash(clean ? sim::CrashKind::kProcess : sim::CrashKind::kRandom);
    world.storage.reset();
    const Hit hit = hit_some_file(world, rng, segments);
    world.node->restart();
    SCOPED_TRACE(::testing::Message() << "seed " << seed << " " << hit.path << " "
                                      << (hit.kind == sim::Damage::kCut ? "cut" : "flipped"));
    const std::uint64_t missed = missed_by_check(world);
    world.start();
    log = world.open("t", 0, small_segments());
    ASSERT_NE(log, nullptr);
    EXPECT_EQ(log->end_offset(), Offset(kWritten));
    const RecordValues values = consumed(world, *log);
    std::uint64_t lost = 0;
    for (std::int64_t i = 0; i < kWritten; ++i) {
      const auto at = values.find(Offset(i));
      if (at == values.end()) {
        EXPECT_TRUE(hit.offsets.contains(Offset(i))) << "offset " << i << " was not damaged";
        ++lost;
      } else {
        EXPECT_EQ(at->second, written_value(i));
      }
    }
    EXPECT_EQ(world.storage->store(0).stats().lost_offsets, lost) << "it was not told";
    // After a crash the journal may have what the files lack.
    if (clean) EXPECT_EQ(missed, lost);
    // From any place, by offset and by time.
    for (int i = 0; i < 10; ++i) {
      const auto offset = Offset(static_cast<std::int64_t>(rng.below(kWritten)));
      if (!values.contains(offset)) continue;
      RecordValues here;
      const auto part = read_at(world, *log, offset);
      ASSERT_TRUE(part.has_value()) << part.error().message;
      add_values(part->batches, here);
      EXPECT_TRUE(here.contains(offset)) << offset.value();
      const auto found =
          world.run(0, log->offset_for_timestamp(base::Timestamp(first_time + 10 * offset.value()),
                                                 log->end_offset()));
      ASSERT_TRUE(found.has_value() && found->has_value());
      EXPECT_EQ((*found)->offset, offset);
    }
    EXPECT_TRUE(world.append(*log, {}).has_value());
    if (HasFailure()) return;
    for (const auto& [name, count] : world.simulation.marks()) marks[name] += count;
  }
  EXPECT_GT(marks["damage taken out"], clean ? 10U : 0U);
  // After a crash every index is made anew, whether it was damaged or not.
  if (clean) EXPECT_GT(marks["index rebuilt"], 0U);
}

INSTANTIATE_TEST_SUITE_P(AfterACleanStop, DamageOfAnyFile, ::testing::Values(true));
INSTANTIATE_TEST_SUITE_P(AfterACrash, DamageOfAnyFile, ::testing::Values(false));

constexpr std::string_view kFirstSegment = "t-0/00000000000000000000.log";

// Where its batch begins.
std::uint64_t position_in(const std::string& segment, Offset offset) {
  std::uint64_t position = 0;
  while (!offsets_in(segment, position, position + 1).contains(offset)) ++position;
  return position;
}

TEST(Damage, MetByAReaderIsTakenOutWhileTheNodeRuns) {
  World world(1);
  world.options().store.tail_cache_bytes_max = 0;
  world.start();
  Log* log = world.open("t");
  write_records(world, *log, now_of(world));
  ASSERT_TRUE(world.run(0, log->flush()).has_value());
  const std::string before = world.file(std::string(kFirstSegment));
  const std::uint64_t position = position_in(before, Offset(50));
  turn_bits(world, kFirstSegment, position + record::kBatchHeaderBytes);

  for (const bool restarted : {false, true}) {
    SCOPED_TRACE(restarted);
    const RecordValues values = consumed(world, *log);
    EXPECT_EQ(values.size(), static_cast<std::size_t>(kWritten - 1));
    EXPECT_FALSE(values.contains(Offset(50)));
    // Whatever lies behind is where it was.
    const std::string after = world.file(std::string(kFirstSegment));
    EXPECT_EQ(after.substr(position + 300, 1'000), before.substr(position + 300, 1'000));
    const std::string kept = world.file("t-0/00000000000000000050.damaged");
    EXPECT_EQ(kept.size(),
              record::kBatchHeaderBytes + make_batch({.text = written_value(50)}).body.size());
    if (restarted) break;
    EXPECT_EQ(world.storage->store(0).stats().damaged_ranges, 1U);
    EXPECT_EQ(world.storage->store(0).stats().lost_offsets, 1U);
    ASSERT_TRUE(world.stop().has_value());
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
  }
}

rt::Task<> read_first(Log& log, bool& done) {
  const auto read = co_await log.read({.from = Offset(0), .upto = Offset(5), .bytes_max = 700});
  done = read.has_value();
}

// Regression: a checkpoint of the log waited for a commit that waited for the mending, which waited
// for the checkpoint.
TEST(Damage, IsTakenOutOfALogThatIsWrittenTo) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().store.tail_cache_bytes_max = 0;
    world.options().store.checkpoint_bytes = 500;
    world.start();
    Log* log = world.open("t", 0, small_segments());
    write_records(world, *log, now_of(world));
    turn_bits(world, kFirstSegment, record::kBatchHeaderBytes);
    bool done = false;
    rt::Scope reading(world.node->loop(0));
    for (int i = 0; i < 200; ++i) {
      if (i == 50) reading.spawn(read_first(*log, done));
      ASSERT_TRUE(world.append(*log, {}).has_value());
      world.simulation.run_for(50us);
    }
    const auto goes_on = [&] { return done && log->durable_end() == log->end_offset(); };
    ASSERT_TRUE(world.simulation.run_until(goes_on, 5s));
    world.run(0, reading.join());
  }
}

// Regression: Apache Kafka gives a replica up that comes to a batch without a leader epoch.
TEST(Damage, LeavesTheLeaderEpochsAsTheyWere) {
  World world(6);
  world.options().store.tail_cache_bytes_max = 0;
  world.start();
  Log* log = world.open("t");
  for (int i = 0; i < 6; ++i) {
    ASSERT_TRUE(world.append(*log, {.value_bytes = 40}, LeaderEpoch(i < 3 ? 2 : 5)).has_value());
  }
  ASSERT_TRUE(world.durable(*log).has_value());
  const std::string segment = world.file(std::string(kFirstSegment));
  for (const Offset lost : {Offset(1), Offset(4)}) {
    turn_bits(world, kFirstSegment, position_in(segment, lost) + record::kBatchHeaderBytes);
  }
  for (std::int64_t i = 0; i < 6; ++i) {
    const auto read = read_at(world, *log, Offset(i));
    ASSERT_TRUE(read.has_value()) << read.error().message;
    record::BatchIterator batches(read->batches.flatten());
    const auto batch = batches.next();
    ASSERT_TRUE(batch.has_value() && batch->has_value());
    const record::BatchHeader& header = (*batch)->header();
    EXPECT_EQ(header.base_offset, Offset(i));
    EXPECT_EQ(record::is_placeholder(header), i == 1 || i == 4);
    EXPECT_EQ(header.partition_leader_epoch, LeaderEpoch(i < 3 ? 2 : 5)) << i;
  }
}

// Regression: the error was only logged, and the node went on to acknowledge on that disk.
TEST(Damage, ThatTheDiskDoesNotLetBeTakenOutIsItsOutage) {
  World world(5);
  world.options().store.tail_cache_bytes_max = 0;
  world.start();
  Log* log = world.open("t");
  write_records(world, *log, now_of(world));
  turn_bits(world, kFirstSegment, record::kBatchHeaderBytes);
  world.node->disk_faults().error_path = ".damaged";
  world.node->disk_faults().sync_errors = 1'000'000;
  const auto read = read_at(world, *log, Offset(0));
  ASSERT_FALSE(read.has_value());
  EXPECT_TRUE(read.error().offline) << read.error().message;
  world.simulation.run_for(1s);
  ASSERT_NE(log->failure(), nullptr);
  EXPECT_TRUE(log->failure()->offline);
}

// Above what was noted as durable nobody can tell damage from a torn write: the log ends there, and
// the rest is kept.
TEST(Damage, ThatMayBeATornWriteEndsTheLogAndTheRestIsKept) {
  World world(2);
  world.options().store.in_place_bytes = 1;  // The journal has nothing of it.
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 20);
  const std::string before = world.file(std::string(kFirstSegment));
  const auto first = record::peek_batch_size(base::as_bytes(before));
  ASSERT_TRUE(first.has_value() && first->has_value());
  turn_bits(world, kFirstSegment, 5 * **first + 65);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  log = world.open("t");
  ASSERT_NE(log, nullptr);
  EXPECT_EQ(log->end_offset(), Offset(5));
  const std::string kept = world.file("t-0/00000000000000000005.damaged");
  EXPECT_EQ(kept.substr(**first), before.substr(6 * **first));
  EXPECT_EQ(world.storage->store(0).stats().lost_offsets, 0U);
}

// Regression: what a replay had put back behind the place of the damage was taken for the end that
// a crash leaves, and the segments behind it went.
TEST(Damage, ThatTheJournalMakesGoodGoesAndNothingElse) {
  World world(7);
  world.options().store.tail_cache_bytes_max = 0;
  world.options().store.in_place_bytes = 1'000;
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);  // The journal gets ready.
  // Only the second one is in the journal.
  for (const std::size_t bytes : {2'000U, 20U, 2'000U}) {
    ASSERT_TRUE(world.append(*log, {.value_bytes = bytes}).has_value());
    ASSERT_TRUE(world.durable(*log).has_value());
    if (bytes < 1'000) ASSERT_TRUE(log->roll().has_value());
  }
  ASSERT_GT(world.storage->store(0).stats().journaled_bytes, 0U);
  const std::string segment = world.file(std::string(kFirstSegment));
  for (const Offset lost : {Offset(0), Offset(1)}) {
    turn_bits(world, kFirstSegment, position_in(segment, lost) + record::kBatchHeaderBytes);
  }
  ASSERT_EQ(consumed(world, *log).size(), 1U);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  log = world.open("t");
  ASSERT_NE(log, nullptr);
  EXPECT_EQ(log->end_offset(), Offset(3));
  const RecordValues values = consumed(world, *log);
  EXPECT_EQ(values.size(), 2U);
  EXPECT_FALSE(values.contains(Offset(0)));
}

// Regression: the log accepted no more records until a restart.
TEST(Damage, IsNoObstacleToATruncation) {
  // In the length of the batch, in its offset, and in its record.
  for (const std::uint64_t at : {9U, 6U, 61U}) {
    for (const std::int64_t cut : {3, 4, 5}) {
      SCOPED_TRACE(::testing::Message() << "byte " << at << " cut " << cut);
      World world(8);
      world.options().store.tail_cache_bytes_max = 0;
      world.start();
      Log* log = world.open("t");
      fill(world, *log, 8);
      turn_bits(world, kFirstSegment,
                position_in(world.file(std::string(kFirstSegment)), Offset(3)) + at);
      const auto truncated = world.run(0, log->truncate_to(Offset(cut)));
      ASSERT_TRUE(truncated.has_value()) << truncated.error().message;
      EXPECT_EQ(log->failure(), nullptr);
      EXPECT_EQ(log->end_offset(), Offset(cut));
      fill(world, *log, 2);
      for (const bool restarted : {false, true}) {
        SCOPED_TRACE(restarted);
        const RecordValues values = consumed(world, *log);
        EXPECT_EQ(values.size(), static_cast<std::size_t>(cut > 3 ? cut + 1 : cut + 2));
        EXPECT_EQ(log->end_offset(), Offset(cut + 2));
        if (restarted) break;
        world.crash(sim::CrashKind::kPower);
        world.start();
        log = world.open("t");
        ASSERT_NE(log, nullptr);
      }
    }
  }
}

// Regression: what producers had written behind damage was forgotten, and taken twice when it came
// again.
TEST(Damage, DoesNotHideProducersFromATruncation) {
  World world(9);
  world.options().store.tail_cache_bytes_max = 0;
  world.start();
  Log* log = world.open("t", 0, {.index_interval_bytes = 300});
  const auto batch = [](int sequence) {
    return BatchSpec{.producer = base::ProducerId(1), .sequence = base::Sequence(sequence)};
  };
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(world.append(*log, batch(i)).has_value());
  ASSERT_TRUE(world.durable(*log).has_value());
  turn_bits(world, kFirstSegment, 9);
  ASSERT_TRUE(world.run(0, log->truncate_to(Offset(18))).has_value());
  const auto again = world.append(*log, batch(17));
  ASSERT_TRUE(again.has_value()) << again.error().message;
  EXPECT_TRUE(again->duplicate);
  EXPECT_TRUE(world.append(*log, batch(18)).has_value());
}

void remove_segment_file(World& world, const std::string& name) {
  ASSERT_TRUE(
      world.run(0, world.node->disk().remove(std::string(kPath) + "/t-0/" + name)).has_value());
}

TEST(Damage, FilesThatAreGoneTakeTheirRecordsOnly) {
  for (const std::string_view which : {"middle", "last", "all"}) {
    SCOPED_TRACE(which);
    World world(3);
    world.start();
    Log* log = world.open("t", 0, small_segments());
    write_records(world, *log, now_of(world));
    ASSERT_TRUE(world.stop().has_value());
    std::vector<std::string> names;
    for (const std::string& name : world.list("t-0")) {
      if (name.ends_with(".log")) names.push_back(name);
    }
    ASSERT_GT(names.size(), 3U);
    std::set<Offset> gone;
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (which == "middle" && i != 1) continue;
      if (which == "last" && i + 1 != names.size()) continue;
      gone.merge(offsets_in(world.file("t-0/" + names[i]), 0, UINT64_MAX));
      remove_segment_file(world, names[i]);
    }
    world.options().store.tail_cache_bytes_max = 0;
    world.start();
    log = world.open("t", 0, small_segments());
    ASSERT_NE(log, nullptr);
    EXPECT_EQ(log->end_offset(), Offset(kWritten)) << "offsets must not be given out again";
    const RecordValues values = consumed(world, *log);
    EXPECT_EQ(values.size() + gone.size(), static_cast<std::size_t>(kWritten));
    for (const Offset offset : gone) EXPECT_FALSE(values.contains(offset));
    EXPECT_EQ(world.storage->store(0).stats().lost_offsets, gone.size());
  }
}

// Regression (seed 912580 of the scenario damage): without its journal the directory passed for
// Apache Kafka's, whose high watermarks prove nothing, and records were gone without a word.
TEST(Damage, WhatOnlyALostJournalHadIsTold) {
  for (const bool removed : {false, true}) {
    SCOPED_TRACE(removed ? "removed" : "cut within its first header");
    World world(3);
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    write_records(world, *world.open("t"), now_of(world));
    world.simulation.run_for(6s);  // The high watermark is noted.
    world.crash(sim::CrashKind::kProcess);
    const auto cut = [&](const std::string& name, std::size_t size) {
      const auto rest = base::SharedBytes::copy_of(world.file(name).substr(0, size));
      world.run(0, rt::write_file_atomically(world.node->disk(), "/data/" + name, rest)).value();
    };
    const std::string segment = "t-0/00000000000000000000.log";
    cut(segment, **record::peek_batch_size(base::as_bytes(world.file(segment))));
    cut("moldau.journal", 100);
    if (removed) world.run(0, world.node->disk().remove("/data/moldau.journal")).value();
    world.start();
    EXPECT_EQ(world.open("t")->end_offset(), Offset(kWritten)) << "offsets are given out again";
    EXPECT_EQ(world.storage->store(0).stats().lost_offsets, std::uint64_t{kWritten - 1});
  }
}

TEST(LogCheck, FindsWhatARepairTakesOut) {
  World world(4);
  world.start();
  Log* log = world.open("t", 0, small_segments());
  write_records(world, *log, now_of(world));
  rt::Disk& disk = world.node->disk();
  const auto refused = world.run(0, lock_data_directory(disk, std::string(kPath)));
  ASSERT_FALSE(refused.has_value()) << "a node runs there";
  EXPECT_NE(refused.error().message.find("/data is in use"), std::string::npos);
  ASSERT_TRUE(world.stop().has_value());
  const auto logs = world.run(0, log_directories(disk, std::string(kPath)));
  ASSERT_TRUE(logs.has_value());
  ASSERT_EQ(*logs, std::vector<std::string>{"/data/t-0"});

  const auto notes = world.run(0, read_notes(disk, std::string(kPath)));
  ASSERT_TRUE(notes.has_value() && notes->ours && notes->stopped_cleanly);
  Quiet listener;
  const auto check = [&](bool repair) {
    auto checked =
        world.run(0, check_log(world.node->loop(0), "/data/t-0", *notes, repair, listener));
    EXPECT_TRUE(checked.has_value()) << checked.error().message;
    return std::move(*checked);
  };
  const CheckedLog whole = check(false);
  EXPECT_TRUE(whole.findings.empty()) << whole.findings.front().what;
  EXPECT_EQ(whole.batches, static_cast<std::uint64_t>(kWritten));
  EXPECT_EQ(whole.end, Offset(kWritten));
  EXPECT_EQ(whole.bytes, listener.total);

  turn_bits(world, kFirstSegment, record::kBatchHeaderBytes);
  const std::string damaged = world.file(std::string(kFirstSegment));
  for (const bool repair : {false, true}) {
    const CheckedLog found = check(repair);
    ASSERT_EQ(found.findings.size(), 1U);
    const LogFinding& finding = found.findings.front();
    EXPECT_EQ(finding.kind, FindingKind::kLostRecords);
    EXPECT_EQ(finding.from, Offset(0));
    EXPECT_EQ(finding.upto, Offset(1));
    EXPECT_EQ(finding.position, 0U);
    EXPECT_EQ(finding.repaired, repair);
    EXPECT_EQ(world.file(std::string(kFirstSegment)) == damaged, !repair);
  }
  const CheckedLog after = check(false);
  ASSERT_EQ(after.findings.size(), 1U);
  EXPECT_EQ(after.findings.front().kind, FindingKind::kLeftover);
  world.start();
  log = world.open("t", 0, small_segments());
  ASSERT_NE(log, nullptr);
  EXPECT_EQ(consumed(world, *log).size(), static_cast<std::size_t>(kWritten - 1));
  EXPECT_EQ(world.marks("damage taken out"), 0U);
}

}  // namespace
}  // namespace moldau::storage
