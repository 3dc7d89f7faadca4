#include "server/answer_budget.h"

#include <chrono>
#include <vector>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/sleep.h"
#include "sim/runtime/node.h"
#include "sim/runtime/run_task.h"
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
  EXPECT_FALSE(budget.has_room());
  EXPECT_TRUE(budget.full());
  budget.give_back(500 * kMiB + taken);
}

// Regression: when all was taken, each of 2,000 fetches still read one batch.
TEST(AnswerBudget, FetchesWaitInLineForOneBatchEach) {
  constexpr std::size_t kBatch = AnswerBudget::kBatchBytesUsual;
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({}).loop(0);
  AnswerBudget budget(loop, 4 * kBatch);
  std::vector<int> served;
  const auto fetch = [&](int name) -> rt::Task<> {
    AnswerBudget::Hold hold(budget);
    EXPECT_TRUE(co_await budget.wait_for_batch(&hold, {}));
    served.push_back(name);
    budget.add(hold.bytes());
  };
  const auto whole = [&]() -> rt::Task<> {
    rt::Scope scope(loop);
    for (int name = 0; name < 6; ++name) scope.spawn(fetch(name));
    co_await rt::sleep_for(loop, std::chrono::seconds(1));
    EXPECT_EQ(served, (std::vector<int>{0, 1, 2, 3}));
    EXPECT_TRUE(budget.contended());
    budget.give_back(2 * kBatch);
    EXPECT_FALSE(budget.has_room()) << "nobody overtakes the line";
    co_await scope.join();
  };
  sim::run_task(world, loop, whole());
  EXPECT_EQ(served, (std::vector<int>{0, 1, 2, 3, 4, 5}));
  EXPECT_EQ(budget.taken(), 4 * kBatch);
}

}  // namespace
}  // namespace moldau::broker
