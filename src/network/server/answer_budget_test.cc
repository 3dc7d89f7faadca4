#include "server/answer_budget.h"

#include <optional>

#include <gtest/gtest.h>

#include "sim/runtime/node.h"
#include "sim/runtime/simulation.h"

namespace moldau::broker {
namespace {

// Regression: a hundred fetches that came together took as much as each asked for, 1.6 GB, and then
// nobody was read until their clients were cut off.
TEST(AnswerBudget, FetchesShareHalfOfIt) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  sim::Simulation world({.seed = 1});
  AnswerBudget budget(world.add_node({}).loop(0), 800 * kMiB);
  EXPECT_EQ(budget.fetch_bytes_max(), 100 * kMiB);
  {
    AnswerBudget::Hold reads(budget);
    reads.set(200 * kMiB);
    EXPECT_EQ(budget.fetch_bytes_max(), 50 * kMiB);
    reads.set(40 * kMiB);
    EXPECT_EQ(budget.fetch_bytes_max(), 90 * kMiB);
  }
  std::size_t taken = 0;
  for (int fetch = 0; fetch < 100; ++fetch) {
    const std::size_t answer = budget.fetch_bytes_max();
    budget.add(answer);
    taken += answer;
  }
  EXPECT_LE(taken, 430 * kMiB);
  EXPECT_FALSE(budget.full());
  // Regression: a few dozen slow clients left every other one a batch a fetch.
  EXPECT_EQ(budget.fetch_bytes_max(), AnswerBudget::kFetchBytesMin);
  budget.add(500 * kMiB);
  EXPECT_EQ(budget.fetch_bytes_max(), 0U);
  EXPECT_TRUE(budget.full());
  budget.give_back(500 * kMiB + taken);
}

}  // namespace
}  // namespace moldau::broker
