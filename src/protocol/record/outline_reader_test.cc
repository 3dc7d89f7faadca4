// Batches that are read and filtered piece by piece give what they give when unpacked at once.
#include "record/outline_reader.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>
#include <zstd.h>

#include "record/builder.h"
#include "record/filter.h"
#include "record/piecewise_reader.h"

namespace moldau::record {
namespace {

// Keys and values that are null, empty, and longer than the window of a stream.
BatchView mixed_batch(Codec codec, CodecContexts& contexts) {
  BatchBuilder builder({.compression = {.codec = codec}});
  for (std::size_t i = 0; i < 12; ++i) {
    const std::string key(i == 5 ? 70'000 : i, 'k');
    const std::string value(i % 4 == 1 ? 100'000 : i - (i % 2), 'v');
    NewRecord record{.timestamp = base::Timestamp(1'000 + static_cast<std::int64_t>(i * 7 % 5))};
    if (i != 3) record.key = base::as_bytes(key);
    if (i != 6) record.value = base::as_bytes(value);
    EXPECT_TRUE(builder.add(record));
  }
  return BatchView::parse(builder.finish(contexts).value().flatten()).value();
}

TEST(OutlineReader, GivesOffsetsTimestampsKeysAndTombstones) {
  for (const Codec codec :
       {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    CodecContexts contexts;
    const BatchView batch = mixed_batch(codec, contexts);
    auto whole = RecordReader::open(batch, contexts).value();
    auto outline = OutlineReader::open(batch, contexts, OutlineReader::Keys::kWanted).value();
    RecordView expected;
    RecordView found;
    while (whole.next(expected).value()) {
      ASSERT_TRUE(outline.next(found).value());
      EXPECT_EQ(found.offset, expected.offset);
      EXPECT_EQ(found.timestamp, expected.timestamp);
      EXPECT_EQ(found.key.transform(base::as_text), expected.key.transform(base::as_text));
      EXPECT_EQ(found.value.has_value(), expected.value.has_value());
    }
    EXPECT_FALSE(outline.next(found).value());
  }
}

class KeepByBits final : public RecordChoice {
 public:
  explicit KeepByBits(unsigned bits) : bits_(bits) {}
  bool keep(const RecordView& record) override {
    value_bytes += record.value.value_or(base::Bytes()).size();
    return ((bits_ >> record.offset.value()) & 1U) != 0;
  }
  std::size_t value_bytes = 0;

 private:
  unsigned bits_;
};

// The header but for its size and checksum, and the unpacked records.
std::string content_of(const StoredBatch& batch) {
  CodecContexts contexts;
  EXPECT_EQ(batch.header.crc, checksum(batch.header, batch.body.span()));
  EXPECT_EQ(batch.header.size(), batch.size());
  StoredBatch plain = batch;
  plain.body = decompress(batch.header.attributes.codec(), batch.body.span(), contexts).value();
  plain.header.set_body_size(plain.body.size());
  plain.header.crc = 0;
  return std::string(plain.flatten().text());
}

TEST(OutlineReader, ALargeBatchIsFilteredToTheSameRecords) {
  CodecContexts contexts;
  for (const Codec codec : {Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    const BatchView batch = mixed_batch(codec, contexts);
    for (const unsigned bits : {0x000U, 0x001U, 0x040U, 0xAAAU, 0x7FEU, 0xFBFU, 0xFFFU}) {
      FilterOptions options{.keep_empty = true, .delete_horizon = base::Timestamp(5'000'000)};
      KeepByBits small(bits);
      const FilteredBatch expected = filter_batch(batch, small, options, contexts).value();
      options.whole_bytes_max = 1'000;
      KeepByBits large(bits);
      const FilteredBatch found = filter_batch(batch, large, options, contexts).value();
      EXPECT_EQ(large.value_bytes, 0U) << "it was unpacked at once";
      EXPECT_EQ(found.records_read, expected.records_read);
      EXPECT_EQ(found.records_kept, expected.records_kept);
      EXPECT_TRUE(found.batch.transform(content_of) == expected.batch.transform(content_of))
          << to_string(codec) << " " << bits;
      if (codec != Codec::kZstd || found.records_kept == 0) continue;
      const base::Bytes frame = found.batch->body.span();
      EXPECT_EQ(ZSTD_getFrameContentSize(frame.data(), frame.size()),
                decompress(codec, frame, contexts).value().size());
    }
  }
}

TEST(PiecewiseReader, GivesWhatTheWholeReaderGives) {
  for (const Codec codec :
       {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    CodecContexts contexts;
    const BatchView batch = mixed_batch(codec, contexts);
    auto whole = RecordReader::open(batch, contexts).value();
    auto pieces = PiecewiseReader::open(batch, contexts).value();
    RecordView expected;
    RecordView found;
    while (whole.next(expected).value()) {
      ASSERT_TRUE(pieces.next(found).value());
      EXPECT_EQ(found.offset, expected.offset);
      EXPECT_EQ(found.timestamp, expected.timestamp);
      EXPECT_EQ(found.size, expected.size);
      EXPECT_EQ(found.key.transform(base::as_text), expected.key.transform(base::as_text));
      EXPECT_EQ(found.value.transform(base::as_text), expected.value.transform(base::as_text));
    }
    EXPECT_FALSE(pieces.next(found).value());
    EXPECT_FALSE(pieces.next(found).value());
  }
}

TEST(PiecewiseReader, UnpacksOnlyAsFarAsItIsRead) {
  CodecContexts contexts;
  auto reader =
      PiecewiseReader::open(mixed_batch(Codec::kZstd, contexts), contexts, 200'000).value();
  RecordView record;
  ASSERT_TRUE(reader.next(record).value());
  Result<bool> more = true;
  while (more.value_or(false)) more = reader.next(record);
  ASSERT_FALSE(more.has_value());
  EXPECT_EQ(more.error().code, Error::kMessageTooLarge);
}

TEST(PiecewiseReader, NoticesAWrongCountOfRecords) {
  for (const std::int32_t count : {11, 13}) {
    CodecContexts contexts;
    StoredBatch batch = mixed_batch(Codec::kLz4, contexts).stored();
    batch.header.record_count = count;
    auto reader =
        PiecewiseReader::open(BatchView::parse(batch.flatten()).value(), contexts).value();
    Result<bool> more = true;
    for (RecordView record; more.value_or(false);) more = reader.next(record);
    ASSERT_FALSE(more.has_value()) << count;
    EXPECT_EQ(more.error().code, Error::kInvalidRecord);
  }
}

}  // namespace
}  // namespace moldau::record
