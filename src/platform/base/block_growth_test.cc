#include "base/block_growth.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(BlockGrowth, FollowsWhatArrivedAndCopiesAFifteenth) {
  constexpr std::size_t kFirst = std::size_t{1} << 20;
  for (std::size_t claimed = 1; claimed < (std::size_t{2} << 30); claimed += claimed / 7 + 1) {
    std::size_t copied = 0;
    for (std::size_t arrived = 0; arrived < claimed;) {
      const std::size_t capacity = next_capacity(claimed, arrived, kFirst);
      ASSERT_GT(capacity, arrived);
      ASSERT_LE(capacity, std::min(claimed, std::max(kFirst, kBlockGrowth * arrived)));
      copied += arrived;
      arrived = capacity;
    }
    EXPECT_LE(copied, claimed <= kFirst ? 0 : claimed / 15 + 3) << claimed;
  }
}

}  // namespace
}  // namespace moldau::base
