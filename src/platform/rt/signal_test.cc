// Signal::wait with a deadline.
#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/testing/queue_loop.h"

namespace moldau::rt {
namespace {

constexpr base::Instant kSoon{std::chrono::seconds(1)};

struct SignalDeadline : testing::Test {
  Task<> wait(base::Instant deadline) {
    const bool result = co_await signal->wait(deadline, scope->token());
    results.push_back(result);
  }
  void start(base::Instant deadline) {
    scope->spawn(wait(deadline));
    loop.step();
  }

  QueueLoop loop;
  std::vector<bool> results;
  std::unique_ptr<Signal> signal = std::make_unique<Signal>(loop);
  std::unique_ptr<Scope> scope = std::make_unique<Scope>(loop);
};

TEST_F(SignalDeadline, EndsOnlyItsOwnWait) {
  signal->notify_all();  // Not remembered.
  start(base::kNever);
  start(kSoon);
  loop.run();
  EXPECT_EQ(results, std::vector{true});
  EXPECT_EQ(loop.now(), kSoon);
  EXPECT_TRUE(signal->has_waiters());
}

TEST_F(SignalDeadline, ANotifyWinsOverALaterStopAndBothDisarmTheTimer) {
  start(kSoon);
  start(kSoon);
  signal->notify_one();
  scope->stop();
  loop.run();
  start(kSoon);
  EXPECT_EQ(results, (std::vector{true, false, false}));
  EXPECT_EQ(loop.now(), base::Instant());
}

TEST_F(SignalDeadline, ANotifyAfterTheDeadlineGoesToTheNextWaiter) {
  start(kSoon);
  start(base::kNever);
  loop.step();
  EXPECT_TRUE(results.empty());
  signal->notify_one();
  loop.run();
  EXPECT_EQ(results, (std::vector{true, true}));
}

TEST_F(SignalDeadline, DestroyedFramesLeaveNothingBehind) {
  start(kSoon);
  start(kSoon);
  signal->notify_one();
  scope.reset();
  signal->notify_all();
  EXPECT_EQ(loop.pending(), 0U);
}

TEST_F(SignalDeadline, TheSignalMayBeDestroyedBeforeItsWaiter) {
  start(kSoon);
  signal.reset();
  loop.run();
  scope.reset();
  EXPECT_TRUE(results.empty());
}

}  // namespace
}  // namespace moldau::rt
