// Batches give the same keys whether they come from the tail cache or from a file.
#include "lookup/internal/key_scan.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/control.h"

namespace moldau::lookup::internal {
namespace {

// 100 records, an abort marker, and 100 records with that codec.
std::vector<record::StoredBatch> batches_around_abort(record::Codec codec) {
  record::CodecContexts contexts;
  const auto keyed = [&contexts](std::int64_t from, record::Codec with) {
    record::BatchBuilder builder(
        {.compression = {.codec = with}, .base_offset = base::Offset(from)});
    const std::string value(50, 'v');
    for (std::int64_t offset = from; offset < from + 100; ++offset) {
      const std::string key = std::to_string(offset);
      EXPECT_TRUE(builder.add({.key = base::as_bytes(key), .value = base::as_bytes(value)}));
    }
    return builder.finish(contexts).value();
  };
  record::StoredBatch marker = record::end_txn_batch({.producer_id = base::ProducerId(1)});
  marker.assign(base::Offset(100), base::LeaderEpoch(0));
  return {keyed(0, record::Codec::kNone), marker, keyed(101, codec)};
}

TEST(KeyScan, FindsTheSameInPartsAndInOnePiece) {
  for (const record::Codec codec : {record::Codec::kNone, record::Codec::kLz4}) {
    const bool compressed = codec != record::Codec::kNone;
    base::ByteChain parts;
    for (const record::StoredBatch& batch : batches_around_abort(codec)) batch.append_to(parts);
    base::ByteChain piece;
    piece.append(parts.flatten());
    for (const base::ByteChain* chain : {&parts, &piece}) {
      const std::vector<ReadBatch> batches = batches_in(*chain).value();
      EXPECT_EQ(batches.front().whole.has_value(), compressed || chain == &piece);
      EXPECT_EQ(has_compressed(batches), compressed);
      const ScannedKeys all = scan_keys(batches, base::Offset(10), {}, 1000).value();
      EXPECT_EQ(all.upto, base::Offset(201));
      EXPECT_EQ(all.bytes, chain->size());
      EXPECT_TRUE(all.has_abort);
      ASSERT_EQ(all.entries.size(), 190U);
      for (const KeyEntry& entry : all.entries) {
        const std::string key = std::to_string(entry.offset().value());
        EXPECT_EQ(entry.hash(), key_hash({}, base::as_bytes(key)));
        EXPECT_EQ(entry.place().has_value(), !compressed || entry.offset() < base::Offset(100));
      }
      const ScannedKeys first = scan_keys(batches, base::Offset(0), {}, 100).value();
      EXPECT_EQ(first.upto, base::Offset(100));
      EXPECT_EQ(first.bytes, batches.front().header.size());
      EXPECT_FALSE(first.has_abort);
    }
  }
}

}  // namespace
}  // namespace moldau::lookup::internal
