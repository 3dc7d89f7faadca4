#include "sim/scenario/modes.h"

#include <set>
#include <utility>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

std::size_t combinations_in(std::uint64_t first, std::uint64_t last, std::uint64_t step) {
  std::set<std::pair<bool, bool>> seen;
  for (std::uint64_t seed = first; seed <= last; seed += step) {
    seen.emplace(modes_of(seed).defers, modes_of(seed).balances);
  }
  return seen.size();
}

TEST(ModesOfSeeds, EachFourSeedsHaveAllCombinations) {
  for (std::uint64_t first = 1; first < 400; first += 4) {
    EXPECT_EQ(combinations_in(first, first + 3, 1), 4U) << first;
  }
}

TEST(ModesOfSeeds, EachRemainderOfTheSeedMeetsAllCombinations) {
  for (const std::uint64_t divisor : {2U, 3U, 4U, 6U, 8U}) {
    for (std::uint64_t first = 1; first <= divisor; ++first) {
      EXPECT_EQ(combinations_in(first, 400, divisor), 4U) << first << " of " << divisor;
    }
  }
}

}  // namespace
}  // namespace moldau::sim
