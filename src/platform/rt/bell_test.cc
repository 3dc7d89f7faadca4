// Bell: which messages end a wait, and a ring that races with the wait's other ends.
#include "rt/bell.h"

#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/testing/queue_loop.h"

namespace moldau::rt {
namespace {

struct BellWait : testing::Test {
  Task<> wait() {
    const bool result = co_await bell.wait(&loop, &signal, base::kNever, scope->token());
    results.push_back(result);
  }
  void start() {
    scope->spawn(wait());
    loop.run();
  }

  QueueLoop loop;
  Bell<int> bell;
  Signal signal{loop};
  std::vector<bool> results;
  std::unique_ptr<Scope> scope = std::make_unique<Scope>(loop);
};

TEST_F(BellWait, OnlyTheFirstRingPostsAndANoteNever) {
  start();
  bell.note(1);
  EXPECT_EQ(loop.pending(), 0U);
  bell.ring(2);
  bell.ring(3);
  EXPECT_EQ(loop.pending(), 1U);
  loop.run();
  EXPECT_EQ(results, std::vector{true});
  EXPECT_EQ(bell.take(), (std::vector{1, 2, 3}));
  EXPECT_TRUE(bell.take().empty());
}

TEST_F(BellWait, ARingBeforeTheWaitCountsUntilItIsTaken) {
  bell.ring(1);
  start();
  EXPECT_EQ(results.size(), 1U);
  EXPECT_EQ(bell.take(), std::vector{1});
  start();
  EXPECT_EQ(results.size(), 1U);
}

TEST_F(BellWait, AStoppedWaitOutlivesTheJobOfARing) {
  start();
  scope->stop();
  bell.ring(1);
  loop.step();
  EXPECT_TRUE(results.empty());
  loop.run();
  EXPECT_EQ(results, std::vector{false});
}

TEST_F(BellWait, ACrashLeavesNoJobBehind) {
  for (const bool rings_first : {true, false}) {
    start();
    if (rings_first) bell.ring(1);
    scope = std::make_unique<Scope>(loop);
    bell.ring(2);
    EXPECT_EQ(loop.pending(), 0U);
    EXPECT_EQ(bell.take().back(), 2);
  }
}

}  // namespace
}  // namespace moldau::rt
