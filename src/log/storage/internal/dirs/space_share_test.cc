#include "storage/internal/dirs/space_share.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::storage::internal {
namespace {

constexpr std::uint64_t kShareTestReserve = std::uint64_t{64} << 20;
constexpr std::uint64_t kShareTestStep = std::uint64_t{64} << 10;

TEST(SpaceShare, SmallBatchesRarelyTouchTheBudget) {
  SpaceBudget budget(1, kShareTestReserve);
  budget.look(10 * kShareTestReserve, 0);
  SpaceShare share(budget);
  int touched = 0;
  constexpr std::uint64_t kBatch = 128;
  constexpr std::uint64_t kBatches = 100 * kShareTestStep / kBatch;
  for (std::uint64_t i = 1; i <= kBatches; ++i) {
    const std::uint64_t free = budget.free_bytes();
    const std::uint64_t settled = budget.settled_bytes();
    ASSERT_TRUE(share.take(kBatch, SpaceUse::kRecords));
    share.settle(kBatch);
    touched += (free != budget.free_bytes() ? 1 : 0) + (settled != budget.settled_bytes() ? 1 : 0);
    ASSERT_LE(budget.free_bytes(), (10 * kShareTestReserve) - (i * kBatch));
    ASSERT_LE(budget.settled_bytes(), i * kBatch);
  }
  EXPECT_EQ(touched, 200);
  budget.look(5 * kShareTestReserve, budget.settled_bytes());
  EXPECT_GE(budget.free_bytes(), (5 * kShareTestReserve) - (2 * kShareTestStep));
}

TEST(SpaceShare, ManyLoopsStopAtTheReserve) {
  constexpr std::uint64_t kLoops = 16;
  constexpr std::uint64_t kBatch = 1000;
  SpaceBudget budget(1, kShareTestReserve);
  budget.look(3 * kShareTestReserve, 0);
  std::vector<SpaceShare> shares(kLoops, SpaceShare(budget));
  std::uint64_t granted = 0;
  for (std::uint64_t i = 0; shares[i % kLoops].take(kBatch, SpaceUse::kRecords); ++i) {
    granted += kBatch;
  }
  EXPECT_LE(granted, 2 * kShareTestReserve);
  EXPECT_GE(granted, (2 * kShareTestReserve) - (kLoops * kShareTestStep));
  EXPECT_TRUE(shares[0].take(kBatch, SpaceUse::kInternal));
}

TEST(SpaceShare, ItsStepDoesNotOutlastADiskThatOthersFill) {
  SpaceBudget budget(1, kShareTestReserve);
  budget.look(10 * kShareTestReserve, 0);
  SpaceShare share(budget);
  ASSERT_TRUE(share.take(1, SpaceUse::kRecords));
  budget.look(kShareTestReserve / 4, 0);
  EXPECT_FALSE(share.take(1, SpaceUse::kRecords));
  EXPECT_FALSE(share.take(1, SpaceUse::kInternal));
  EXPECT_TRUE(share.take(1, SpaceUse::kMetadata));
}

}  // namespace
}  // namespace moldau::storage::internal
