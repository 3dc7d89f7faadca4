#include "server/answer_budget.h"

#include <chrono>
#include <vector>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/sleep.h"
#include "server/response_room.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

// Regression: a hundred fetches that came together took as much as each asked for, 1.6 GB, and then
// nobody was read until their clients were cut off.
TEST(AnswerBudget, FetchesShareHalfOfIt) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  sim::Simulation world({.seed = 1});
  AnswerBudget budget(world.add_node({}).loop(0), 800 * kMiB);
  EXPECT_EQ(budget.fetch_bytes_max(), 100 * kMiB);
  EXPECT_EQ(budget.fetch_bytes_max(150 * kMiB), 150 * kMiB);
  EXPECT_EQ(budget.fetch_bytes_max(400 * kMiB) / kMiB, 266U);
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
    EXPECT_TRUE(co_await budget.wait_for_batch(&hold, kBatch, {}));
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

TEST(AnswerBudget, SmallReadsPassTheLineAndStayWithinTheirReserve) {
  constexpr std::size_t kBatch = AnswerBudget::kBatchBytesUsual;
  constexpr std::size_t kSmall = AnswerBudget::kSmallRecordBytes;
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({}).loop(0);
  AnswerBudget budget(loop, 4 * kBatch);
  std::vector<std::size_t> served;
  const auto fetch = [&](std::size_t bytes) -> rt::Task<> {
    AnswerBudget::Hold hold(budget);
    if (!co_await budget.wait_for_batch(&hold, bytes, {})) co_return;
    served.push_back(bytes);
    budget.add(bytes);
  };
  const auto whole = [&]() -> rt::Task<> {
    rt::Scope scope(loop);
    budget.add(5 * kBatch);
    scope.spawn(fetch(kBatch));
    for (int i = 0; i < 9; ++i) scope.spawn(fetch(kSmall));
    co_await rt::sleep_for(loop, std::chrono::seconds(1));
    EXPECT_EQ(served, std::vector(8, kSmall));
    EXPECT_LT(budget.small_fetch_bytes(), kSmall);
    budget.give_back(kSmall);
    co_await rt::sleep_for(loop, std::chrono::seconds(1));
    EXPECT_EQ(served.size(), 9U);
    // The large one does not starve, although the reserve stays full.
    budget.give_back(3 * kBatch);
    co_await scope.join();
  };
  sim::run_task(world, loop, whole());
  EXPECT_EQ(served.back(), kBatch);
}

TEST(AnswerBudget, PromptAndNewRecipientsPassSlowOnesWithoutStarvingThem) {
  using namespace std::chrono_literals;
  constexpr std::size_t kBatch = AnswerBudget::kBatchBytesUsual;
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({}).loop(0);
  AnswerBudget budget(loop, 8 * kBatch);
  std::vector<Recipient> recipients(9);
  std::vector<std::size_t> served;
  const auto fetch = [&](std::size_t name, rt::StopToken token) -> rt::Task<> {
    AnswerBudget::Hold hold(budget);
    if (!co_await budget.wait_for_batch(&hold, kBatch, token, &recipients[name])) co_return;
    served.push_back(name);
    budget.add(kBatch);
  };
  const auto whole = [&]() -> rt::Task<> {
    rt::Scope scope(loop);
    budget.add(8 * kBatch);
    budget.note_sent(recipients[0], kBatch, 5s);
    for (const std::size_t name : {4U, 5U, 6U}) budget.note_sent(recipients[name], kBatch, 5ms);
    for (std::size_t name = 0; name < 7; ++name) scope.spawn(fetch(name, scope.token()));
    co_await rt::sleep_for(loop, 3s);
    EXPECT_EQ(served, (std::vector<std::size_t>{1, 4, 5})) << "one of a crowd, and two prompt ones";
    served.clear();
    for (const std::size_t name : {7U, 8U}) {
      scope.spawn(fetch(name, scope.token()));
      co_await rt::sleep_for(loop, 3s);
    }
    budget.give_back(kBatch);
    co_await rt::sleep_for(loop, 1s);
    recipients[4].pass = {};
    budget.give_back(kBatch);
    co_await rt::sleep_for(loop, 1s);
    co_await scope.stop_and_join();
  };
  sim::run_task(world, loop, whole());
  EXPECT_EQ(served, (std::vector<std::size_t>{7, 0, 6}));
  EXPECT_EQ(budget.taken(), 12 * kBatch);
}

TEST(AnswerBudget, LargeResponsesOfAllLoopsGoOneAtATime) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({}).loop(0);
  Overdraft overdraft;
  AnswerBudget one(loop, 8 * kMiB, &overdraft, 32 * kMiB);
  AnswerBudget other(loop, 8 * kMiB, &overdraft, 32 * kMiB);
  EXPECT_TRUE(AnswerBudget::Hold(one).try_batch(4 * kMiB));
  EXPECT_FALSE(AnswerBudget::Hold(one).try_batch(5 * kMiB));
  Allowance::Charge first;
  Allowance::Charge second;
  Allowance::Charge small;
  const auto wait = [&]() -> rt::Task<> { co_await other.overdraw(40 * kMiB, &second, {}); };
  const auto whole = [&]() -> rt::Task<> {
    rt::Scope scope(loop);
    EXPECT_TRUE(co_await one.overdraw(40 * kMiB, &first, {}));
    scope.spawn(wait());
    co_await rt::sleep_for(loop, std::chrono::seconds(1));
    EXPECT_FALSE(second);
    EXPECT_TRUE(one.contended()) << "so that a peer that stalls is cut off";
    EXPECT_TRUE(other.has_room()) << "usual fetches go on";
    EXPECT_TRUE(co_await other.overdraw(5 * kMiB, &small, {}));
    first.shrink_to(kMiB);
    co_await scope.join();
  };
  sim::run_task(world, loop, whole());
  EXPECT_TRUE(second);
}

TEST(ResponseRoom, AnApiThatHasFilledItHoldsUpOnlyItself) {
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({}).loop(0);
  ResponseRoom room(loop, 100);
  std::vector<int> began;
  const auto serve = [&](int name, wire::ApiKey key) -> rt::Task<> {
    ResponseRoom::Share share;
    EXPECT_TRUE(co_await room.take(key, 50, &share, {}));
    began.push_back(name);
    co_await rt::sleep_for(loop, std::chrono::seconds(1));
  };
  const auto whole = [&]() -> rt::Task<> {
    rt::Scope scope(loop);
    for (int name = 0; name < 4; ++name) scope.spawn(serve(name, wire::ApiKey::kDescribeLogDirs));
    scope.spawn(serve(4, wire::ApiKey::kMetadata));
    co_await scope.join();
  };
  sim::run_task(world, loop, whole());
  EXPECT_EQ(began, (std::vector<int>{0, 1, 4, 2, 3}));
  EXPECT_EQ(room.used(), 0U);
}

}  // namespace
}  // namespace moldau::broker
