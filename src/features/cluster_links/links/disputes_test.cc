#include "links/disputes.h"

#include <gtest/gtest.h>

#include "links/versions.h"
#include "record/builder.h"

namespace moldau::links {
namespace {

constexpr base::ProducerId kEu(record::kReservedProducerBase + 1);
constexpr base::ProducerId kUs(record::kReservedProducerBase + 2);

record::BatchView view_of_stored(const record::StoredBatch& batch) {
  return record::BatchView::parse(batch.flatten()).value();
}

// Of two records.
record::BatchView batch_ending_at(std::int64_t end, std::int64_t time = 5) {
  record::BatchBuilder builder({.base_offset = base::Offset(end - 2)});
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(time)}));
  record::CodecContexts contexts;
  return view_of_stored(builder.finish(contexts).value());
}

Batches imported(const Batches& batches, std::int64_t from = 0, std::int64_t reached = 0) {
  record::CodecContexts contexts;
  const auto taken = take_all(batches, {.peer_origin = kEu, .from = base::Offset(from)},
                              {{kEu, base::Offset(reached)}}, contexts);
  Batches log;
  for (const record::StoredBatch& batch : taken.value().winners)
    log.push_back(view_of_stored(batch));
  return log;
}

TEST(HeldBatches, KnowsABatchByItsOriginAndItsRecords) {
  const Batches wanted = {batch_ending_at(2), batch_ending_at(4)};
  const auto has = [&](base::ProducerId origin, const Batches& log, const record::BatchView& one) {
    HeldBatches held;
    held.look_for(wanted, origin);
    held.scan(log, base::Offset(9), kUs);
    return held.has(one);
  };
  EXPECT_TRUE(has(kEu, imported(wanted), wanted[1]));
  EXPECT_FALSE(has(kEu, imported(wanted), batch_ending_at(4, 6))) << "a reused offset";
  EXPECT_FALSE(has(kUs, imported(wanted), wanted[1]));
  EXPECT_TRUE(has(base::kNoProducerId, imported(wanted), wanted[1]));
  EXPECT_TRUE(has(kUs, wanted, imported(wanted)[1])) << "an own batch that comes back";
  EXPECT_FALSE(has(kEu, imported(wanted, 1), wanted[0])) << "a trim has cut the batch";
  EXPECT_TRUE(has(kEu, imported(wanted, 1), imported(wanted, 1)[0]));
  EXPECT_TRUE(has(kEu, imported(wanted), imported(wanted, 1)[0]));
}

TEST(HeldBatches, ScansAgainForWhatItHasNotKeptOrHasSkipped) {
  constexpr auto kKept = static_cast<std::int64_t>(kHeldBatchesMax);
  Batches log;
  for (std::int64_t i = 1; i <= kKept + 1; ++i) log.push_back(batch_ending_at(2 * i));
  HeldBatches held;
  held.look_for({log.front()}, kUs);
  held.scan(log, base::Offset(7), kUs);
  held.look_for({batch_ending_at(2 * kKept)}, kUs);
  EXPECT_TRUE(held.has(batch_ending_at(2 * kKept)));
  held.look_for({log.back()}, kUs);
  EXPECT_EQ(held.scanned_to(), base::Offset(0));
  held.skip_to(base::Offset(7), base::Timestamp(5));
  EXPECT_FALSE(held.rewind_for({log.back()}));
  EXPECT_TRUE(held.rewind_for({batch_ending_at(2 * kKept + 4, 4)}));
  EXPECT_EQ(held.scanned_to(), base::Offset(0));
}

TEST(LateBatches, LieBetweenEmptyOnesThatKeepTheHighestOffset) {
  const auto ends_of = [](const Batches& log) {
    std::string text;
    for (const record::BatchView& batch : log) {
      EXPECT_TRUE(batch.check_crc());
      text += (batch.header().record_count == 0 ? " empty " : " ") +
              std::to_string(origin_of(batch.header(), kUs).end.value());
    }
    return text;
  };
  EXPECT_EQ(ends_of(imported({batch_ending_at(4), batch_ending_at(8)}, 0, 6)),
            " empty 6 4 empty 6 8");
  EXPECT_EQ(ends_of(imported({batch_ending_at(4)}, 0, std::int64_t{1} << 31)),
            " empty 2147483648 4 empty 2147483648");
}

}  // namespace
}  // namespace moldau::links
