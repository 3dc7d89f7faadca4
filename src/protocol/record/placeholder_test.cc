#include "record/placeholder.h"

#include <limits>

#include <gtest/gtest.h>

#include "record/control.h"
#include "record/reader.h"

namespace moldau::record {
namespace {

BatchView placeholder_of(std::int64_t from, std::int64_t upto, std::size_t size) {
  const auto bytes =
      placeholder_batch({.from = base::Offset(from), .upto = base::Offset(upto)}, size);
  EXPECT_EQ(bytes.size(), size);
  const auto batch = BatchView::parse(bytes);
  EXPECT_TRUE(batch.has_value());
  EXPECT_EQ(batch->size(), size);
  EXPECT_TRUE(batch->check_crc().has_value());
  EXPECT_TRUE(is_placeholder(batch->header()));
  return *batch;
}

// Also the sizes at which a length field would need another byte.
TEST(Placeholder, FillsAnySizeWithOneControlRecord) {
  std::vector<std::size_t> sizes;
  for (std::size_t size = kPlaceholderBytes; size < 400; ++size) sizes.push_back(size);
  for (const std::size_t border : {8'192U, 1'048'576U}) {
    for (std::size_t size = border; size < border + 100; ++size) sizes.push_back(size);
  }
  CodecContexts contexts;
  for (const std::size_t size : sizes) {
    SCOPED_TRACE(size);
    const BatchView batch = placeholder_of(7, 9, size);
    auto reader = RecordReader::open(batch, contexts);
    ASSERT_TRUE(reader.has_value());
    RecordView record;
    ASSERT_TRUE(reader->next(record).value_or(false));
    EXPECT_EQ(record.offset, base::Offset(7));
    EXPECT_EQ(parse_control_key(record.key.value_or(base::Bytes{})), ControlType::kCommit);
    const auto end = reader->next(record);
    ASSERT_TRUE(end.has_value()) << end.error().message;
    EXPECT_FALSE(*end);
    const auto marker = read_end_txn(batch.header(), batch.body());
    ASSERT_TRUE(marker.has_value() && marker->has_value());
    EXPECT_EQ((*marker)->producer_id, base::kNoProducerId);
  }
}

TEST(Placeholder, CoversTheLostOffsets) {
  const BatchView batch = placeholder_of(7, 1'000, 100);
  EXPECT_EQ(batch.header().base_offset, base::Offset(7));
  EXPECT_EQ(batch.header().next_offset(), base::Offset(1'000));
  constexpr std::int64_t kMany = std::int64_t{1} << 40;
  const BatchView last = placeholder_of(7, kMany, 100);
  EXPECT_EQ(last.header().next_offset(), base::Offset(kMany));
  EXPECT_EQ(last.header().last_offset_delta, std::numeric_limits<std::int32_t>::max() - 1);
}

TEST(Placeholder, IsEmptyWhereNoRecordFits) {
  for (std::size_t size = kBatchHeaderBytes; size < kPlaceholderBytes; ++size) {
    const BatchView batch = placeholder_of(0, 1, size);
    EXPECT_EQ(batch.header().record_count, 0);
    const auto marker = read_end_txn(batch.header(), batch.body());
    EXPECT_TRUE(marker.has_value() && !marker->has_value());
  }
}

TEST(Placeholder, EndsATransactionWhoseMarkerWasLost) {
  for (const bool committed : {false, true}) {
    const auto bytes = placeholder_batch(
        {.from = base::Offset(7),
         .upto = base::Offset(9),
         .ended = EndedTxn{.producer_id = base::ProducerId(4), .committed = committed}},
        kPlaceholderBytes);
    const auto batch = BatchView::parse(bytes);
    ASSERT_TRUE(batch.has_value() && batch->check_crc().has_value());
    EXPECT_TRUE(is_placeholder(batch->header()));
    EXPECT_TRUE(batch->header().attributes.transactional());
    const auto marker = read_end_txn(batch->header(), batch->body());
    ASSERT_TRUE(marker.has_value() && marker->has_value());
    EXPECT_EQ((*marker)->producer_id, base::ProducerId(4));
    EXPECT_EQ((*marker)->committed, committed);
  }
}

TEST(Placeholder, IsNoOtherControlBatch) {
  const auto marker = end_txn_batch({.committed = true,
                                     .producer_id = base::ProducerId(4),
                                     .producer_epoch = base::ProducerEpoch(0)});
  EXPECT_FALSE(is_placeholder(marker.header));
  EXPECT_FALSE(is_placeholder(BatchHeader{}));
}

}  // namespace
}  // namespace moldau::record
