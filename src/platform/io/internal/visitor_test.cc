#include "io/internal/visitor.h"

#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>

#include <gtest/gtest.h>

#include "io/internal/poller.h"
#include "io/internal/testing.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::io::internal {
namespace {

constexpr std::chrono::milliseconds kNap(2);

// As a request quota times it.
void expect_work_is_timed(const rt::Loop& loop) {
  const rt::LoopStats before = loop.stats();
  std::this_thread::sleep_for(kNap);
  const rt::LoopStats after = loop.stats();
  EXPECT_EQ(after.busy - before.busy, after.uptime - before.uptime);
}

// The loop has no other timer, so its thread has gone to sleep for an hour.
rt::Task<bool> arm_as_visitor(rt::Loop* loop, pid_t caller) {
  const bool visits = ::gettid() == caller;
  EXPECT_TRUE(loop->is_current());
  expect_work_is_timed(*loop);
  co_await rt::sleep_for(*loop, kNap);
  co_return visits;
}

rt::Task<> visit_a_sleeper(Runtime* runtime) {
  bool visited = false;
  for (int tries = 0; tries < 1000 && !visited; ++tries) {
    co_await rt::sleep_for(runtime->loop(0), kNap);
    // The call must come from a job: a timer wakes the loops that it posts to.
    co_await rt::run_work(runtime->loop(0), [] { return true; });
    visited = co_await rt::call(runtime->loop(0), runtime->loop(1),
                                arm_as_visitor(&runtime->loop(1), ::gettid()));
  }
  EXPECT_TRUE(visited);
}
TEST(Visitor, RunsASleepingLoopAndWakesItForAnEarlierTimer) {
  const auto runtime = make_runtime(2);
  EXPECT_EQ(runtime->run(as_main(visit_a_sleeper(runtime.get()))), 0);
}

struct CountingWatch final : Watch {
  void on_ready(std::uint32_t /*events*/) override { ++events; }
  int events = 0;
};

TEST(Visitor, MayReplaceAWatchWhoseEventIsFoundAlready) {
  Poller poller;
  ASSERT_TRUE(poller.open());
  const Descriptor ready(::eventfd(1, EFD_CLOEXEC));
  CountingWatch watch;
  ASSERT_TRUE(poller.add(ready.get(), watch, EPOLLIN));
  poller.wait({});
  poller.remove(ready.get(), watch);
  ASSERT_TRUE(poller.add(ready.get(), watch, EPOLLIN));
  poller.dispatch();
  EXPECT_EQ(watch.events, 0);
  poller.wait({});
  poller.dispatch();
  EXPECT_EQ(watch.events, 1);
}

}  // namespace
}  // namespace moldau::io::internal
