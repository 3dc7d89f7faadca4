// What compaction makes of a batch: offsets, sequences and codec stay, the rest follows.
#include "record/filter.h"

#include <set>

#include <gtest/gtest.h>

#include "record/internal/golden_batches.h"
#include "record/internal/test_batches.h"

namespace moldau::record {
namespace {

class KeepOffsets final : public RecordChoice {
 public:
  explicit KeepOffsets(std::set<std::int64_t> offsets) : offsets_(std::move(offsets)) {}
  bool keep(const RecordView& record) override { return offsets_.contains(record.offset.value()); }

 private:
  std::set<std::int64_t> offsets_;
};

BatchView view_of(const StoredBatch& batch) { return *BatchView::parse(batch.flatten()); }

std::vector<internal::OwnedRecord> three_records() {
  std::vector<internal::OwnedRecord> records(3);
  for (int i = 0; i < 3; ++i) {
    auto& record = records[static_cast<std::size_t>(i)];
    record.timestamp = base::Timestamp(1'000 + i);
    record.key = "key" + std::to_string(i);
    record.value = "value" + std::to_string(i);
  }
  return records;
}

StoredBatch batch_at(base::Offset offset, Codec codec,
                     const std::vector<internal::OwnedRecord>& records) {
  return internal::build(records, {.compression = {.codec = codec},
                                   .base_offset = offset,
                                   .leader_epoch = base::LeaderEpoch(4),
                                   .producer_id = base::ProducerId(7),
                                   .producer_epoch = base::ProducerEpoch(1),
                                   .base_sequence = base::Sequence(20)});
}

TEST(FilterBatch, KeepsOffsetsSequencesAndCodecOfWhatStays) {
  for (const Codec codec : internal::kCodecs) {
    const StoredBatch old = batch_at(base::Offset(100), codec, three_records());
    KeepOffsets choice({101});
    CodecContexts contexts;
    const auto filtered = filter_batch(view_of(old), choice, {}, contexts);
    ASSERT_TRUE(filtered.has_value());
    EXPECT_EQ(filtered->records_read, 3);
    EXPECT_EQ(filtered->records_kept, 1);
    const BatchView fresh = view_of(*filtered->batch);
    ASSERT_TRUE(fresh.check_crc().has_value());
    EXPECT_EQ(fresh.header().base_offset, base::Offset(100));
    EXPECT_EQ(fresh.header().last_offset(), base::Offset(102));
    EXPECT_EQ(fresh.header().last_sequence(), base::Sequence(22));
    EXPECT_EQ(fresh.header().partition_leader_epoch, base::LeaderEpoch(4));
    EXPECT_EQ(fresh.header().max_timestamp, base::Timestamp(1'001));
    EXPECT_EQ(fresh.header().attributes, old.header.attributes);
    auto reader = *RecordReader::open(fresh, contexts);
    RecordView record;
    ASSERT_TRUE(*reader.next(record));
    EXPECT_EQ(record.offset, base::Offset(101));
    EXPECT_EQ(record.timestamp, base::Timestamp(1'001));
    EXPECT_EQ(base::as_text(*record.value), "value1");
    EXPECT_FALSE(*reader.next(record));
  }
}

TEST(FilterBatch, GivesBackWhatDoesNotChange) {
  const StoredBatch old = batch_at(base::Offset(5), Codec::kZstd, three_records());
  KeepOffsets choice({5, 6, 7});
  CodecContexts contexts;
  const auto filtered = filter_batch(view_of(old), choice, {}, contexts);
  ASSERT_TRUE(filtered.has_value() && filtered->batch.has_value());
  EXPECT_EQ(filtered->batch->flatten(), old.flatten());
}

TEST(FilterBatch, SetsTheDeleteHorizonOfATombstoneOnce) {
  auto records = three_records();
  records[1].value.reset();
  const StoredBatch old = batch_at(base::Offset(5), Codec::kNone, records);
  KeepOffsets choice({5, 6, 7});
  CodecContexts contexts;
  const auto first =
      filter_batch(view_of(old), choice, {.delete_horizon = base::Timestamp(9'000)}, contexts);
  ASSERT_TRUE(first.has_value() && first->batch.has_value());
  EXPECT_EQ(first->batch->header.delete_horizon(), base::Timestamp(9'000));
  // The times of the records are as they were, although they count from the horizon now.
  auto reader = *RecordReader::open(*first->batch, contexts);
  RecordView record;
  ASSERT_TRUE(*reader.next(record));
  EXPECT_EQ(record.timestamp, base::Timestamp(1'000));
  const auto second = filter_batch(view_of(*first->batch), choice,
                                   {.delete_horizon = base::Timestamp(50'000)}, contexts);
  EXPECT_EQ(second->batch->flatten(), first->batch->flatten());
}

TEST(FilterBatch, LeavesTheHeaderWhenItIsAskedTo) {
  const StoredBatch old = batch_at(base::Offset(5), Codec::kGzip, three_records());
  CodecContexts contexts;
  KeepOffsets none({});
  EXPECT_FALSE(filter_batch(view_of(old), none, {}, contexts)->batch.has_value());
  const auto filtered = filter_batch(view_of(old), none, {.keep_empty = true}, contexts);
  ASSERT_TRUE(filtered.has_value() && filtered->batch.has_value());
  const BatchView fresh = view_of(*filtered->batch);
  EXPECT_EQ(fresh.size(), kBatchHeaderBytes);
  ASSERT_TRUE(fresh.check_crc().has_value());
  EXPECT_EQ(fresh.header().record_count, 0);
  EXPECT_EQ(fresh.header().last_offset(), base::Offset(7));
  EXPECT_EQ(fresh.header().last_sequence(), base::Sequence(22));
  EXPECT_EQ(fresh.header().producer_id, base::ProducerId(7));
}

class KeepAll final : public RecordChoice {
 public:
  bool keep(const RecordView&) override { return true; }
};

struct Seen {
  std::int64_t offset;
  std::int64_t timestamp;
  std::string key;
  std::string value;
  friend bool operator==(const Seen&, const Seen&) = default;
};

void see(const BatchView& batch, CodecContexts& contexts, std::vector<Seen>& into) {
  auto reader = RecordReader::open(batch, contexts);
  ASSERT_TRUE(reader.has_value());
  RecordView record;
  while (reader->next(record).value_or(false)) {
    const auto text = [](const std::optional<base::Bytes>& part) {
      return part.has_value() ? std::string(base::as_text(*part)) : std::string("(null)");
    };
    into.push_back({.offset = record.offset.value(),
                    .timestamp = record.timestamp.value(),
                    .key = text(record.key),
                    .value = text(record.value)});
  }
}

TEST(FilterBatch, MakesFormat2OfOldFormats) {
  CodecContexts contexts;
  KeepAll all;
  for (const auto& golden : internal::kGoldenBatches) {
    if (golden.magic == 2) continue;
    std::vector<Seen> before;
    std::vector<Seen> after;
    BatchIterator batches(internal::from_hex(golden.hex));
    for (auto next = batches.next(); next && next->has_value(); next = batches.next()) {
      see(**next, contexts, before);
      const auto filtered =
          filter_batch(**next, all, {.delete_horizon = base::Timestamp(9'000)}, contexts);
      ASSERT_TRUE(filtered.has_value() && filtered->batch.has_value());
      const BatchView fresh = view_of(*filtered->batch);
      EXPECT_EQ(fresh.magic(), 2);
      ASSERT_TRUE(fresh.check_crc().has_value());
      EXPECT_EQ(fresh.header().last_offset(), (*next)->header().last_offset());
      see(fresh, contexts, after);
    }
    EXPECT_EQ(before.size(), 5U);
    EXPECT_EQ(before, after);
  }
}

}  // namespace
}  // namespace moldau::record
