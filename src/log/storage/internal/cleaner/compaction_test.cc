// Which records stay, batch by batch.
#include "storage/internal/cleaner/compaction.h"

#include <string>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/control.h"
#include "record/reader.h"

namespace moldau::storage::internal {
namespace {

struct Written {
  std::optional<std::string> key;
  std::optional<std::string> value;
};

struct BatchOf {
  base::ProducerId producer{-1};
  base::Sequence sequence{-1};
  bool transactional = false;
};

// Batches of a log, one after the other.
class LogBytes {
 public:
  LogBytes& add(const std::vector<Written>& records, const BatchOf& options = {}) {
    record::BatchBuilder builder({.base_offset = next_,
                                  .producer_id = options.producer,
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = options.sequence,
                                  .transactional = options.transactional});
    for (const Written& record : records) {
      std::optional<base::Bytes> key;
      if (record.key.has_value()) key = base::as_bytes(*record.key);
      std::optional<base::Bytes> value;
      if (record.value.has_value()) value = base::as_bytes(*record.value);
      EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1'000), .key = key, .value = value})
                      .has_value());
    }
    return append(*builder.finish(contexts_));
  }
  LogBytes& end_txn(base::ProducerId producer, bool committed) {
    auto marker = record::end_txn_batch({.committed = committed,
                                         .producer_id = producer,
                                         .producer_epoch = base::ProducerEpoch(0),
                                         .timestamp = base::Timestamp(1'000)});
    marker.assign(next_, base::LeaderEpoch(0));
    return append(marker);
  }
  [[nodiscard]] base::SharedBytes bytes() const { return base::SharedBytes::copy_of(text_); }
  [[nodiscard]] base::Offset end() const { return next_; }

 private:
  LogBytes& append(const record::StoredBatch& batch) {
    text_.append(batch.flatten().text());
    next_ = batch.header.next_offset();
    return *this;
  }

  record::CodecContexts contexts_;
  base::Offset next_{0};
  std::string text_;
};

CompactionRules rules_at(std::int64_t now) {
  return {.keys_max = 100,
          .now = base::Timestamp(now),
          .delete_horizon = base::Timestamp(now + 500),
          .high_watermark = base::Offset(1'000'000)};
}

CleanedBatches compact(const base::SharedBytes& bytes, CompactionRules rules,
                       const std::vector<logstate::AbortedTxn>& aborted = {}) {
  Compaction compaction(std::move(rules));
  compaction.add_aborted(aborted);
  EXPECT_TRUE(compaction.add_keys(bytes).has_value());
  compaction.begin_second_pass();
  compaction.add_aborted(aborted);
  auto cleaned = compaction.clean(bytes);
  EXPECT_TRUE(cleaned.has_value()) << cleaned.error().message;
  return std::move(*cleaned);
}

// "offset:key=value" of each record.
std::string records_in(const CleanedBatches& cleaned) {
  std::string text;
  record::CodecContexts contexts;
  record::BatchIterator batches(cleaned.bytes);
  for (auto batch = batches.next(); batch && batch->has_value(); batch = batches.next()) {
    auto reader = record::RecordReader::open(**batch, contexts);
    record::RecordView record;
    while (reader->next(record).value_or(false)) {
      text += std::to_string(record.offset.value()) + ":" +
              std::string(base::as_text(record.key.value_or(base::Bytes{})));
      if (record.value.has_value()) text += "=" + std::string(base::as_text(*record.value));
      text += " ";
    }
  }
  return text;
}

TEST(Compaction, KeepsTheNewestRecordOfEachKey) {
  LogBytes log;
  log.add({{"a", "1"}, {"b", "1"}}).add({{"a", "2"}}).add({{"b", "2"}, {"c", "1"}});
  EXPECT_EQ(records_in(compact(log.bytes(), rules_at(2'000))), "2:a=2 3:b=2 4:c=1 ");
}

TEST(Compaction, KeepsRecordsWithoutAKey) {
  LogBytes log;
  log.add({{std::nullopt, "1"}, {"a", "1"}, {std::nullopt, std::nullopt}});
  log.add({{std::nullopt, "2"}, {"", std::nullopt}, {"a", "2"}});
  const CleanedBatches first = compact(log.bytes(), rules_at(2'000));
  EXPECT_EQ(records_in(first), "0:=1 2: 3:=2 4: 5:a=2 ");
  // Only the record with an empty key is a tombstone.
  EXPECT_EQ(records_in(compact(first.bytes, rules_at(9'000))), "0:=1 2: 3:=2 5:a=2 ");
}

TEST(Compaction, LeavesWhatTheMapDoesNotReach) {
  LogBytes log;
  log.add({{"a", "1"}}).add({{"b", "1"}}).add({{"c", "1"}, {"a", "2"}}).add({{"b", "2"}});
  CompactionRules rules = rules_at(2'000);
  rules.keys_max = 2;
  Compaction compaction(rules);
  const auto more = compaction.add_keys(log.bytes());
  ASSERT_TRUE(more.has_value());
  EXPECT_FALSE(*more);
  EXPECT_EQ(compaction.end(), base::Offset(2));
  compaction.begin_second_pass();
  EXPECT_EQ(records_in(*compaction.clean(log.bytes())), "0:a=1 1:b=1 2:c=1 3:a=2 4:b=2 ");
}

TEST(Compaction, ATombstoneGoesAfterItsHorizonOnly) {
  LogBytes log;
  log.add({{"a", "1"}}).add({{"a", std::nullopt}}).add({{"b", "1"}});
  const CleanedBatches first = compact(log.bytes(), rules_at(2'000));
  EXPECT_EQ(records_in(first), "1:a 2:b=1 ");
  EXPECT_EQ(first.headers.front().delete_horizon(), base::Timestamp(2'500));
  const CleanedBatches before = compact(first.bytes, rules_at(2'499));
  EXPECT_EQ(records_in(before), "1:a 2:b=1 ");
  EXPECT_EQ(records_in(compact(before.bytes, rules_at(2'500))), "2:b=1 ");
}

// Sequences whose headers stay, of five batches without records of which the last three may come
// again.
std::vector<std::int32_t> sequences_kept(bool transactional) {
  const base::ProducerId producer(9);
  LogBytes log;
  for (int i = 0; i < 5; ++i) {
    log.add({{"a", std::to_string(i)}},
            {.producer = producer, .sequence = base::Sequence(i), .transactional = transactional});
  }
  if (transactional) log.end_txn(producer, true);
  log.add({{"a", "newest"}});
  CompactionRules rules = rules_at(2'000);
  rules.producers = {{.producer_id = producer,
                      .data_offset = base::Offset(4),
                      .from = base::Offset(2),
                      .epoch = base::ProducerEpoch(0)}};
  std::vector<std::int32_t> kept;
  for (const record::BatchHeader& header : compact(log.bytes(), rules).headers) {
    if (header.record_count == 0) kept.push_back(header.last_sequence().value());
  }
  return kept;
}

// Not of the last one alone: a client with several requests in flight may send each of them again
// after a crash, and an old value would then come behind a newer one.
TEST(Compaction, KeepsTheHeadersOfWhatAProducerMaySendAgain) {
  EXPECT_EQ(sequences_kept(false), (std::vector<std::int32_t>{2, 3, 4}));
}

TEST(Compaction, KeepsTheLastHeaderOfATransactionalProducer) {
  EXPECT_EQ(sequences_kept(true), (std::vector<std::int32_t>{4}));
}

TEST(Compaction, KeepsTheHeaderThatEndsAtTheHighWatermark) {
  LogBytes log;
  log.add({{"a", "1"}}).add({{"a", "2"}}).add({{"a", "3"}});
  CompactionRules rules = rules_at(2'000);
  rules.high_watermark = base::Offset(2);
  const CleanedBatches cleaned = compact(log.bytes(), rules);
  ASSERT_EQ(cleaned.headers.size(), 2U);
  EXPECT_EQ(cleaned.headers[0].next_offset(), base::Offset(2));
}

TEST(Compaction, DropsAbortedRecordsAndTheirMarkerLater) {
  const base::ProducerId producer(9);
  LogBytes log;
  log.add({{"a", "1"}})
      .add({{"a", "2"}},
           {.producer = producer, .sequence = base::Sequence(0), .transactional = true})
      .end_txn(producer, false)
      .add({{"b", "1"}});
  const std::vector<logstate::AbortedTxn> aborted = {{.producer_id = producer,
                                                      .first_offset = base::Offset(1),
                                                      .last_offset = base::Offset(2),
                                                      .last_stable_offset = base::Offset(3)}};
  // An aborted record is not the newest of its key.
  Compaction compaction(rules_at(2'000));
  compaction.add_aborted(aborted);
  ASSERT_TRUE(compaction.add_keys(log.bytes()).has_value());
  compaction.begin_second_pass();
  compaction.add_aborted(aborted);
  const auto first = compaction.clean(log.bytes());
  ASSERT_TRUE(first.has_value());
  ASSERT_EQ(first->headers.size(), 3U);
  EXPECT_EQ(first->headers[0].base_offset, base::Offset(0));
  EXPECT_TRUE(first->headers[1].attributes.control());
  EXPECT_FALSE(first->headers[1].delete_horizon().has_value());
  // The data was there in this pass: the marker and its place in the index stay.
  EXPECT_EQ(compaction.take_txn_index(), aborted);
  // Next the marker gets its horizon, and goes when that has come.
  const CleanedBatches second = compact(first->bytes, rules_at(3'000), aborted);
  ASSERT_EQ(second.headers.size(), 3U);
  EXPECT_EQ(second.headers[1].delete_horizon(), base::Timestamp(3'500));
  EXPECT_EQ(compact(second.bytes, rules_at(3'500), aborted).headers.size(), 2U);
}

// Whatever the map had room for.
TEST(Compaction, RefusesAnAbortedTransactionThatNoIndexHas) {
  const BatchOf in_txn{
      .producer = base::ProducerId(9), .sequence = base::Sequence(0), .transactional = true};
  for (const std::size_t keys_max : {std::size_t{1}, std::size_t{100}}) {
    for (const bool committed : {true, false}) {
      LogBytes log;
      log.add({{"a", "1"}}).add({{"a", "2"}}, in_txn).add({{"b", "1"}, {"c", "1"}});
      log.end_txn(in_txn.producer, committed);
      CompactionRules rules = rules_at(2'000);
      rules.keys_max = keys_max;
      Compaction compaction(rules);
      EXPECT_EQ(compaction.add_keys(log.bytes()).has_value(), committed);
    }
  }
}

TEST(Compaction, KeepsACommitMarkerWhileItsDataIsThere) {
  const base::ProducerId producer(9);
  LogBytes log;
  log.add({{"a", "1"}},
          {.producer = producer, .sequence = base::Sequence(0), .transactional = true})
      .end_txn(producer, true);
  const CleanedBatches first = compact(log.bytes(), rules_at(2'000));
  ASSERT_EQ(first.headers.size(), 2U);
  EXPECT_FALSE(first.headers[1].delete_horizon().has_value());
}

TEST(Compaction, DoesNotSealDamageAnew) {
  LogBytes log;
  log.add({{"a", "1"}}).add({{"a", "2"}});
  std::string text(log.bytes().text());
  text.back() = static_cast<char>(text.back() ^ 1);
  const base::SharedBytes damaged = base::SharedBytes::copy_of(text);
  Compaction compaction(rules_at(2'000));
  EXPECT_FALSE(compaction.add_keys(damaged).has_value());
  EXPECT_FALSE(compaction.clean(damaged).has_value());
}

}  // namespace
}  // namespace moldau::storage::internal
