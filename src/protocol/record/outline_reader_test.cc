// Batches that are read and filtered piece by piece give what they give when unpacked at once.
#include "record/outline_reader.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/filter.h"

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

TEST(OutlineReader, ALargeBatchIsFilteredToTheSameBytes) {
  CodecContexts contexts;
  const BatchView batch = mixed_batch(Codec::kZstd, contexts);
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
    EXPECT_EQ(found.batch.transform(&StoredBatch::flatten),
              expected.batch.transform(&StoredBatch::flatten))
        << bits;
  }
}

}  // namespace
}  // namespace moldau::record
