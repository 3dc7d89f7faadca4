#include "links/disputes.h"

#include <gtest/gtest.h>

namespace moldau::links {
namespace {

record::BatchView batch_ending_at(std::int64_t end, std::int64_t time = 5) {
  base::ByteChain bytes;
  reset_batch(base::Offset(end - 1), base::Timestamp(time)).append_to(bytes);
  return record::BatchView::parse(bytes.flatten()).value();
}

TEST(HeldBatches, CoversOnlyWhatItHasKept) {
  constexpr auto kKept = static_cast<std::int64_t>(kHeldBatchesMax);
  const Batches wanted = {batch_ending_at(1)};
  Batches log;
  for (std::int64_t end = 1; end <= kKept + 2; ++end) log.push_back(batch_ending_at(end));
  HeldBatches held;
  EXPECT_FALSE(held.covers(wanted));
  EXPECT_EQ(held.begin(wanted, base::Offset(kKept + 2)), base::Timestamp(5));
  held.scan(log, base::Offset(kKept + 2), wanted);
  EXPECT_TRUE(held.covers({batch_ending_at(kKept)}));
  EXPECT_TRUE(held.has(batch_ending_at(kKept)));
  EXPECT_FALSE(held.has(batch_ending_at(kKept, 6)));
  EXPECT_FALSE(held.covers({batch_ending_at(kKept + 1)}));
  EXPECT_FALSE(held.covers({batch_ending_at(2, 4)}));
}

}  // namespace
}  // namespace moldau::links
