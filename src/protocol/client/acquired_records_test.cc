#include "client/acquired_records.h"

#include <initializer_list>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"

namespace moldau::client {
namespace {

using AcquiredRange = AcquiredRecords::Range;

AcquiredRange acquired(std::int64_t first, std::int64_t last, std::int16_t count = 1) {
  return {.first = base::Offset(first), .last = base::Offset(last), .delivery_count = count};
}

// Three records from each of these offsets on.
base::SharedBytes batches_at(std::initializer_list<std::int64_t> offsets) {
  record::CodecContexts contexts;
  base::ByteChain all;
  for (const std::int64_t offset : offsets) {
    record::BatchBuilder builder({.base_offset = base::Offset(offset)});
    for (int i = 0; i < 3; ++i) EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1)}));
    builder.finish(contexts)->append_to(all);
  }
  return all.flatten();
}

// Each record as OFFSET/COUNT, and each gap as -OFFSET.
std::string read_acquired(base::SharedBytes batches, std::vector<AcquiredRange> ranges) {
  auto records = AcquiredRecords::of({}, std::move(batches), std::move(ranges));
  if (!records) return "refused";
  record::CodecContexts contexts;
  std::string text;
  for (AcquiredRecord one;;) {
    const auto more = records->next(contexts, one);
    for (const RecordLock& gap : records->take_gaps()) {
      text += "-" + std::to_string(gap.offset.value()) + " ";
    }
    if (!more) return text + "damaged";
    if (!*more) return text;
    text +=
        std::to_string(one.lock.offset.value()) + "/" + std::to_string(one.delivery_count) + " ";
  }
}

TEST(AcquiredRecords, GivesOnlyWhatIsLockedForTheMember) {
  EXPECT_EQ(read_acquired(batches_at({0, 3, 6}), {acquired(4, 4, 3), acquired(1, 2)}),
            "1/1 2/1 4/3 ");
}

TEST(AcquiredRecords, CallsAnOffsetAGapOnlyWhenALaterBatchShowsThatItHasNoRecord) {
  EXPECT_EQ(read_acquired(batches_at({1, 6}), {acquired(0, 10)}),
            "-0 1/1 2/1 3/1 -4 -5 6/1 7/1 8/1 ");
  const base::SharedBytes whole = batches_at({0, 3});
  EXPECT_EQ(read_acquired(whole.slice(0, whole.size() - 1), {acquired(2, 5)}), "2/1 ");
}

TEST(AcquiredRecords, RefusesRangesThatNoBrokerGives) {
  EXPECT_EQ(read_acquired(batches_at({0}), {acquired(0, 1), acquired(1, 2)}), "refused");
  EXPECT_EQ(read_acquired(batches_at({0}), {acquired(2, 1)}), "refused");
  EXPECT_EQ(read_acquired(batches_at({0}), {acquired(-1, 1)}), "refused");
  EXPECT_EQ(read_acquired(batches_at({0}), {acquired(0, kAcquiredOffsetsMax)}), "refused");
}

}  // namespace
}  // namespace moldau::client
