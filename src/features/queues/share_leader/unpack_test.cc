// Outlines and cuts of real batches, in every codec.
#include "share_leader/unpack.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/reader.h"

namespace moldau::broker::share_leader {
namespace {

class UnpackTest : public testing::TestWithParam<record::Codec> {
 protected:
  // One record for each character, which is its key. '.' has none, and 't' is a tombstone.
  void write(std::string_view keys, record::BuilderOptions options = {}) {
    options.base_offset = end;
    options.compression.codec = options.control ? record::Codec::kNone : GetParam();
    record::BatchBuilder builder(options);
    for (std::size_t i = 0; i < keys.size(); ++i, end += 1) {
      const std::string value = std::to_string(std::hash<std::int64_t>()(end.value()) * 2654435761);
      record::NewRecord one{.timestamp = base::Timestamp(1000 + end.value())};
      if (keys[i] != '.') one.key = base::as_bytes(keys.substr(i, 1));
      if (keys[i] != 't') one.value = base::as_bytes(value);
      ASSERT_TRUE(builder.add(one));
    }
    builder.finish(contexts).value().append_to(log);
  }
  void damage_last_byte() {
    std::string bytes(base::as_text(log.flatten().span()));
    bytes.back() ^= 1;
    log = base::ByteChain(base::SharedBytes::copy_of(base::as_bytes(bytes)));
  }
  std::optional<share::Outline> outline(std::int64_t from, std::size_t records_max = 100) {
    const auto read = ReadAhead::of({base::Offset(0), end}, log, aborted, false);
    return outline_records(read.value(), {base::Offset(from), records_max, {1, 2}});
  }
  static std::vector<std::int64_t> offsets_of(const share::Outline& outline) {
    std::vector<std::int64_t> offsets;
    for (const auto& record : outline.records) offsets.push_back(record.offset.value());
    return offsets;
  }
  std::vector<std::int64_t> offsets_in(const base::ByteChain& bytes) {
    std::vector<std::int64_t> offsets;
    record::BatchIterator batches(bytes.flatten());
    while (const auto batch = batches.next().value()) {
      EXPECT_TRUE(batch->check_crc());
      EXPECT_FALSE(batch->header().attributes.delete_horizon());
      auto reader = record::RecordReader::open(*batch, contexts).value();
      for (record::RecordView record; reader.next(record).value();) {
        EXPECT_EQ(record.timestamp.value(), 1000 + record.offset.value());
        offsets.push_back(record.offset.value());
      }
    }
    return offsets;
  }
  static share::Acquired acquired(std::int64_t first, std::int64_t end) {
    return {{base::Offset(first), base::Offset(end)}, 1};
  }

  record::CodecContexts contexts;
  base::ByteChain log;
  base::Offset end{0};
  std::vector<logstate::AbortedTxn> aborted;
};

TEST_P(UnpackTest, AnOutlineHasKeysAndTimesAndEndsAtItsLimit) {
  write("ab.");
  write("ab");
  const share::Outline all = outline(0).value();
  ASSERT_EQ(all.records.size(), 5u);
  EXPECT_EQ(all.records[0].key, all.records[3].key);
  EXPECT_NE(all.records[0].key, all.records[1].key);
  EXPECT_EQ(all.records[2].key, share::kNoKey);
  EXPECT_EQ(all.records[4].timestamp.value(), 1004);
  const share::Outline some = outline(1, 3).value();
  EXPECT_EQ(offsets_of(some), (std::vector<std::int64_t>{1, 2, 3}));
  EXPECT_EQ(some.offsets, (share::Offsets{base::Offset(1), base::Offset(4)}));
}

TEST_P(UnpackTest, MarkersAndAbortedRecordsAreNoRecords) {
  const base::ProducerId producer(7);
  write("aa", {.producer_id = producer, .transactional = true});
  write("m", {.producer_id = producer, .transactional = true, .control = true});
  write("a");
  EXPECT_EQ(offsets_of(outline(0).value()), (std::vector<std::int64_t>{0, 1, 3}));
  aborted.push_back(
      {.producer_id = producer, .first_offset = base::Offset(0), .last_offset = base::Offset(2)});
  EXPECT_EQ(offsets_of(outline(0).value()), std::vector<std::int64_t>{3});
}

TEST_P(UnpackTest, ADamagedBatchEndsTheOutlineAndIsNotCut) {
  write("a");
  write("abcdefgh");
  damage_last_byte();
  EXPECT_EQ(outline(0).value().offsets.end.value(), 1);
  EXPECT_FALSE(outline(1));
  EXPECT_TRUE(cut_batches(log, std::vector{acquired(0, 2)}) == log);
}

TEST_P(UnpackTest, OnlyABatchOfWhichLessThanHalfIsAcquiredIsCut) {
  write("abcd");
  write("atcdefghijklmnop");
  EXPECT_EQ(offsets_in(cut_batches(log, std::vector{acquired(2, 6), acquired(9, 10)})),
            (std::vector<std::int64_t>{0, 1, 2, 3, 4, 5, 9}));
}

TEST_P(UnpackTest, OnlyOffsetsThatAreAskedForAndHaveNoRecordAreRemoved) {
  const auto removed = [this](const std::vector<share::Offsets>& asked) {
    return removed_among(ReadAhead::of({base::Offset(0), end}, log, {}, false).value(), asked);
  };
  const auto between = [](std::int64_t first, std::int64_t last) {
    return acquired(first, last).offsets;
  };
  write("ab");
  write("abcdefghijklmnop");
  log = cut_batches(log, std::vector{acquired(0, 2), acquired(4, 6), acquired(9, 10)});
  EXPECT_EQ(removed({between(0, 7), between(8, 30)}),
            (std::vector{between(2, 4), between(6, 7), between(8, 9), between(10, 18)}));
  EXPECT_TRUE(removed({between(0, 2), between(4, 6)}).empty());
  damage_last_byte();
  EXPECT_TRUE(removed({between(0, 18)}).empty());
}

INSTANTIATE_TEST_SUITE_P(Codecs, UnpackTest,
                         testing::Values(record::Codec::kNone, record::Codec::kGzip,
                                         record::Codec::kSnappy, record::Codec::kLz4,
                                         record::Codec::kZstd));

}  // namespace
}  // namespace moldau::broker::share_leader
