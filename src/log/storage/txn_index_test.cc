// The transaction indexes of a log's segments say which transactions were aborted, whatever came
// between: crashes, truncations, damage, a directory that Apache Kafka had before.
#include <algorithm>
#include <functional>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "record/control.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;
using logstate::AbortedTxn;

constexpr const char* kFirstIndex = "t-0/00000000000000000000.txnindex";
constexpr const char* kSecondIndex = "t-0/00000000000000000009.txnindex";

// One log, whose transactions come as a follower gets them. Producers 1 to 3; the second segment
// begins at offset 9, and two transactions reach into it or lie there.
class TxnWorld {
 public:
  explicit TxnWorld(std::uint64_t seed, StorageOptions options = {})
      : world(seed, std::move(options)) {
    start();
  }

  void start() {
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
  }
  void data(int producer) {
    record::CodecContexts contexts;
    record::BatchBuilder builder({.producer_id = base::ProducerId(producer),
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = base::Sequence(0),
                                  .transactional = true});
    ASSERT_TRUE(builder
                    .add({.timestamp = world.node->loop(0).wall_now(),
                          .key = std::nullopt,
                          .value = base::as_bytes("v")})
                    .has_value());
    append(*builder.finish(contexts));
  }
  void end(int producer, bool committed) {
    append(record::end_txn_batch({.committed = committed,
                                  .producer_id = base::ProducerId(producer),
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .timestamp = world.node->loop(0).wall_now()}));
  }
  // Offsets 0 to 8.
  void fill_first() {
    data(1);
    data(2);
    end(1, false);  // 2
    data(1);
    end(2, true);
    end(1, true);
    data(2);
    end(2, false);  // 7
    data(3);
  }
  void roll() {
    ASSERT_TRUE(log->roll().has_value());
    world.simulation.run_for(100ms);  // The old segment is finished.
  }
  // Offsets 9 to 11.
  void fill_second() {
    data(1);
    end(3, false);  // 10
    end(1, false);  // 11
  }

  [[nodiscard]] static std::vector<AbortedTxn> aborted(Offset from, Offset upto) {
    const auto txn = [](int producer, int first, int last, int stable) {
      return AbortedTxn{.producer_id = base::ProducerId(producer),
                        .first_offset = Offset(first),
                        .last_offset = Offset(last),
                        .last_stable_offset = Offset(stable)};
    };
    std::vector<AbortedTxn> txns{txn(1, 0, 2, 1), txn(2, 6, 7, 8), txn(3, 8, 10, 9),
                                 txn(1, 9, 11, 12)};
    std::erase_if(txns, [&](const AbortedTxn& one) {
      return one.last_offset < from || one.last_offset >= upto;
    });
    return txns;
  }
  // What the file has; nothing when there is none.
  std::vector<AbortedTxn> in_file(const std::string& name) {
    const std::string content = world.file(name);
    if (content.starts_with("<")) return {};
    const auto txns = logstate::decode_aborted_txns(base::as_bytes(content));
    EXPECT_TRUE(txns.has_value());
    EXPECT_EQ(content.size() % logstate::kAbortedTxnBytes, 0U);
    return txns.value_or(std::vector<AbortedTxn>{});
  }
  // The indexes are those of a log that ends at `end`, and so is what a reader is told.
  void expect_right(Offset end) {
    ASSERT_EQ(log->end_offset(), end);
    EXPECT_EQ(in_file(kFirstIndex), aborted(Offset(0), std::min(end, Offset(9))));
    EXPECT_EQ(in_file(kSecondIndex), aborted(Offset(9), end));
    for (Offset from(0); from < end;) {
      const auto read =
          world.run(0, log->read_committed({.from = from, .upto = end, .bytes_max = 1 << 20}));
      ASSERT_TRUE(read.has_value()) << read.error().message;
      ASSERT_GT(read->next_offset, from);
      std::vector<AbortedTxn> expected = aborted(from, end);
      std::erase_if(expected,
                    [&](const AbortedTxn& txn) { return txn.first_offset >= read->next_offset; });
      EXPECT_EQ(read->aborted, expected);
      from = read->next_offset;
    }
  }
  // The next start relies on what is there.
  void move_recovery_point() {
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
    world.simulation.run_for(61s);
  }
  void put(const std::string& name, const std::string& content) {
    world
        .run(0, rt::write_file_atomically(world.node->disk(), std::string(kPath) + "/" + name,
                                          base::SharedBytes::copy_of(content)))
        .value();
  }
  void remove(const std::string& name) {
    std::ignore = world.run(0, world.node->disk().remove(std::string(kPath) + "/" + name));
  }

  World world;
  Log* log = nullptr;

 private:
  void append(record::StoredBatch batch) {
    batch.assign(log->end_offset(), LeaderEpoch(0));
    ASSERT_TRUE(log->append_as_follower(one(std::move(batch))).has_value());
    ASSERT_TRUE(world.durable(*log).has_value());
  }
};

// Where a transaction began only the producers know, whose newest snapshot lies before the recovery
// point, there, or above it.
TEST(TxnIndex, ACrashTakesNothingOfIt) {
  enum class Snapshot { kOlder, kThere, kAbove };
  for (const auto kind : {sim::CrashKind::kProcess, sim::CrashKind::kPower}) {
    for (const Snapshot snapshot : {Snapshot::kOlder, Snapshot::kThere, Snapshot::kAbove}) {
      SCOPED_TRACE(::testing::Message()
                   << static_cast<int>(kind) << " " << static_cast<int>(snapshot));
      StorageOptions options;
      if (snapshot == Snapshot::kAbove) options.store.checkpoint_bytes = 1;
      TxnWorld txns(1, std::move(options));
      txns.fill_first();
      txns.world.crash(kind);
      txns.start();
      txns.expect_right(Offset(9));
      txns.roll();
      if (snapshot == Snapshot::kThere) txns.move_recovery_point();
      txns.data(1);
      if (snapshot == Snapshot::kOlder) txns.move_recovery_point();
      txns.end(3, false);
      txns.end(1, false);
      if (snapshot == Snapshot::kAbove) txns.world.simulation.run_for(100ms);
      txns.world.crash(kind);
      txns.start();
      txns.expect_right(Offset(12));
      txns.move_recovery_point();
      txns.world.crash(sim::CrashKind::kPower);
      txns.start();
      txns.expect_right(Offset(12));
    }
  }
}

// Regression: only a start wrote it, and until then aborted records were served as committed.
TEST(TxnIndex, HasAnAppendedMarkerAtOnceAndForGood) {
  TxnWorld txns(1);
  txns.world.simulation.run_for(2s);  // The journal gets ready.
  txns.fill_first();
  const auto read =
      txns.world.run(0, txns.log->read_committed({.upto = Offset(9), .bytes_max = 1 << 20}));
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->aborted, TxnWorld::aborted(Offset(0), Offset(9)));
  txns.roll();
  txns.fill_second();
  ASSERT_TRUE(*txns.world.run(0, txns.log->truncate_to(Offset(11))));
  txns.end(1, false);
  txns.move_recovery_point();
  txns.expect_right(Offset(12));
  txns.world.crash(sim::CrashKind::kPower);
  txns.start();
  txns.expect_right(Offset(12));
}

// Killed, Apache Kafka leaves segments without a journal, and indexes that are behind them.
TEST(TxnIndex, WhatApacheKafkaHadNotWrittenIsAdded) {
  for (const std::size_t bytes_left : {0U, 20U, 34U, 50U, 68U}) {
    SCOPED_TRACE(bytes_left);
    TxnWorld txns(2);
    txns.fill_first();
    txns.world.crash(sim::CrashKind::kProcess);
    txns.start();
    std::string index = txns.world.file(kFirstIndex);
    ASSERT_EQ(index.size(), 68U);
    txns.roll();
    txns.fill_second();
    txns.world.crash(sim::CrashKind::kProcess);
    txns.remove("moldau.journal");
    txns.remove("recovery-point-offset-checkpoint");
    txns.put(kFirstIndex, index.substr(0, bytes_left));
    // Nobody knows whose this was.
    txns.put("t-0/00000000000000000005.txnindex", index);
    txns.start();
    txns.expect_right(Offset(12));
    EXPECT_TRUE(txns.world.file("t-0/00000000000000000005.txnindex").starts_with("<"));
  }
}

TEST(TxnIndex, DamageIsMendedByWhoeverMeetsIt) {
  const auto flip = [](std::size_t at) {
    return [at](std::string content) {
      content[at] = static_cast<char>(content[at] ^ '\x40');
      return content;
    };
  };
  const std::function<std::string(std::string)> damages[] = {
      flip(0),   // the version
      flip(10),  // the first offset
      flip(18),  // the last offset
      [](const std::string& content) { return content.substr(0, 50); },
  };
  for (const auto& damage : damages) {
    for (const bool at_a_start : {false, true}) {
      SCOPED_TRACE(::testing::Message() << &damage - damages << " " << at_a_start);
      TxnWorld txns(3);
      txns.fill_first();
      txns.world.crash(sim::CrashKind::kProcess);
      txns.start();
      txns.roll();
      txns.put(kFirstIndex, damage(txns.world.file(kFirstIndex)));
      if (at_a_start) {
        ASSERT_TRUE(txns.world.stop().has_value());
        txns.start();
      }
      const auto read =
          txns.world.run(0, txns.log->read_committed({.upto = Offset(8), .bytes_max = 1 << 20}));
      ASSERT_TRUE(read.has_value()) << read.error().message;
      txns.expect_right(Offset(9));
    }
  }
}

TEST(TxnIndex, ATruncationCutsIt) {
  TxnWorld txns(4);
  txns.fill_first();
  txns.roll();
  txns.fill_second();
  txns.world.crash(sim::CrashKind::kProcess);
  txns.start();
  for (const int end : {11, 10, 7, 2}) {
    SCOPED_TRACE(end);
    ASSERT_TRUE(*txns.world.run(0, txns.log->truncate_to(Offset(end))));
    txns.expect_right(Offset(end));
  }
  // The offset of a marker that was cut off is another's now.
  txns.end(1, true);
  txns.world.crash(sim::CrashKind::kPower);
  txns.start();
  EXPECT_TRUE(txns.in_file(kFirstIndex).empty());
  EXPECT_EQ(txns.log->end_offset(), Offset(3));
}

// Wherever a truncation is cut short, the index is that of the log that is left.
TEST(TxnIndex, ACrashDuringATruncationLeavesItRight) {
  const auto truncate = [](Log& log) -> rt::Task<> {
    std::ignore = co_await log.truncate_to(Offset(7));
  };
  std::size_t cut = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    TxnWorld txns(seed);
    txns.fill_first();
    txns.world.crash(sim::CrashKind::kProcess);
    txns.start();
    txns.world.crash_during(truncate(*txns.log), std::chrono::microseconds(seed * 300),
                            sim::CrashKind::kRandom);
    txns.start();
    if (txns.log->end_offset() == Offset(7)) ++cut;
    txns.expect_right(txns.log->end_offset());
  }
  EXPECT_GT(cut, 0U);
}

// Regression: until the next append nothing was stable, and readers of committed records waited.
TEST(TxnIndex, WhatWasDecidedIsStableAfterACrashAndATruncation) {
  TxnWorld txns(5);
  txns.fill_first();
  txns.log->set_high_watermark(txns.log->end_offset());
  txns.world.simulation.run_for(6s);  // It is in its checkpoint.
  txns.world.crash(sim::CrashKind::kProcess);
  txns.start();
  EXPECT_EQ(txns.log->high_watermark(), Offset(9));
  EXPECT_EQ(txns.log->last_stable_offset(), Offset(8));  // where producer 3's begins
  ASSERT_TRUE(*txns.world.run(0, txns.log->truncate_to(Offset(8))));
  EXPECT_EQ(txns.log->last_stable_offset(), Offset(8));
}

// Regression: where a marker had been, readers of committed records waited for ever, and after an
// aborted transaction they left out what its producer wrote later.
TEST(TxnIndex, ADamagedMarkerStillEndsItsTransaction) {
  // In the offset, the length, the checksum, the record's length, the kind of marker.
  for (const std::uint64_t at : {6U, 10U, 18U, 61U, 69U}) {
    for (const std::int64_t marker : {2, 4, 5, 7}) {
      SCOPED_TRACE(::testing::Message() << "byte " << at << " of offset " << marker);
      StorageOptions options;
      options.store.in_place_bytes = 1;  // The journal has nothing of it.
      TxnWorld txns(6, std::move(options));
      txns.fill_first();
      txns.world.crash(sim::CrashKind::kProcess);
      txns.start();  // It makes the index.
      txns.log->set_high_watermark(txns.log->end_offset());
      txns.move_recovery_point();
      txns.world.crash(sim::CrashKind::kProcess);
      const std::string name = "t-0/00000000000000000000.log";
      const std::string segment = txns.world.file(name);
      record::BatchIterator batches(base::SharedBytes::copy_of(segment));
      for (std::int64_t i = 0; i < marker; ++i) ASSERT_TRUE(batches.next().has_value());
      turn_bits(txns.world, name, batches.position() + at);
      txns.start();
      EXPECT_EQ(txns.world.marks("damage taken out"), 1U);
      EXPECT_EQ(txns.log->last_stable_offset(), Offset(8));  // where producer 3's begins
      txns.expect_right(Offset(9));
    }
  }
}

// A page of zeros: of what was aborted the index knows.
TEST(TxnIndex, EndsWhatWasAbortedWhereNothingIsLeft) {
  StorageOptions options;
  options.store.in_place_bytes = 1;
  TxnWorld txns(7, std::move(options));
  txns.fill_first();
  txns.world.crash(sim::CrashKind::kProcess);
  txns.start();
  txns.log->set_high_watermark(txns.log->end_offset());
  txns.move_recovery_point();
  txns.world.crash(sim::CrashKind::kProcess);
  const std::string name = "t-0/00000000000000000000.log";
  std::string segment = txns.world.file(name);
  record::BatchIterator batches(base::SharedBytes::copy_of(segment));
  for (int i = 0; i < 6; ++i) ASSERT_TRUE(batches.next().has_value());
  const std::size_t from = batches.position();
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(batches.next().has_value());
  std::fill(segment.begin() + static_cast<std::ptrdiff_t>(from),
            segment.begin() + static_cast<std::ptrdiff_t>(batches.position()), '\0');
  txns.put(name, segment);
  txns.start();
  EXPECT_EQ(txns.world.marks("damage taken out"), 1U);
  txns.data(2);
  txns.end(2, true);
  // The marker is where it was.
  std::vector<std::int64_t> aborts;
  for (Offset next(0); next < Offset(11);) {
    const auto read =
        txns.world.run(0, txns.log->read({.from = next, .upto = Offset(11), .bytes_max = 1 << 20}));
    ASSERT_TRUE(read.has_value()) << read.error().message;
    ASSERT_GT(read->next_offset, next);
    next = read->next_offset;
    record::BatchIterator served(read->batches.flatten());
    for (;;) {
      const auto batch = served.next();
      if (!batch || !batch->has_value()) break;
      const auto ended = record::read_end_txn((*batch)->header(), (*batch)->body());
      if (!ended || !ended->has_value() || (*ended)->committed) continue;
      aborts.push_back((*batch)->header().base_offset.value());
    }
  }
  EXPECT_EQ(aborts, (std::vector<std::int64_t>{2, 7}));
}

// The index goes with the segment: a reader that has its records already must not take those of
// aborted transactions for committed ones.
TEST(TxnIndex, IsNotMissedWhenRetentionTakesTheSegment) {
  const auto read_on = [](TxnWorld& txns, std::string& problem) -> rt::Task<> {
    for (;;) {
      const auto read =
          co_await txns.log->read_committed({.upto = Offset(9), .bytes_max = 1 << 20});
      if (!read) {
        if (read.error().code != ErrorCode::kOffsetOutOfRange) problem = read.error().message;
        co_return;
      }
      if (read->aborted.size() < 2) problem = "aborted transactions are missing";
      if (!problem.empty()) co_return;
      co_await rt::sleep_for(txns.world.node->loop(0), 1us);
    }
  };
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    TxnWorld txns(seed);
    txns.fill_first();
    txns.world.crash(sim::CrashKind::kProcess);
    txns.start();
    txns.roll();
    txns.fill_second();
    txns.log->set_high_watermark(txns.log->end_offset());
    rt::Scope scope(txns.world.node->loop(0));
    std::string problem;
    scope.spawn(read_on(txns, problem));
    EXPECT_EQ(*txns.world.run(0, txns.log->delete_records_to(Offset(9))), Offset(9));
    txns.world.run(0, scope.join());
    ASSERT_EQ(problem, "");
  }
}

}  // namespace
}  // namespace moldau::storage
