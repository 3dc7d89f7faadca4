#include "io/internal/thread_pool.h"

#include <atomic>
#include <cerrno>
#include <deque>
#include <latch>
#include <memory>

#include <gtest/gtest.h>

#include "io/internal/testing.h"

namespace moldau::io::internal {
namespace {

struct CountTask : PoolTask {
  explicit CountTask(std::atomic<int>& counter)
      : PoolTask([](PoolTask& task) { static_cast<CountTask&>(task).count->fetch_add(1); }),
        count(&counter) {}
  std::atomic<int>* count;
};

TEST(ThreadPool, RunsEverythingBeforeItEnds) {
  std::atomic<int> count = 0;
  std::deque<CountTask> tasks;
  NoLog log;
  {
    ThreadPool pool("test", 3, log);
    ASSERT_TRUE(pool.start());
    EXPECT_EQ(pool.threads(), 1U);
    for (int i = 0; i < 100; ++i) {
      PoolChain chain;
      for (int k = 0; k < 10; ++k) chain.push(tasks.emplace_back(count));
      pool.submit(chain);
    }
    EXPECT_LE(pool.threads(), 3U);
  }
  EXPECT_EQ(count.load(), 1000);
}

struct MeetTask : PoolTask {
  explicit MeetTask(std::latch& point)
      : PoolTask([](PoolTask& task) { static_cast<MeetTask&>(task).latch->arrive_and_wait(); }),
        latch(&point) {}
  std::latch* latch;
};

class WokenThreads : public ::testing::TestWithParam<Waking> {};

INSTANTIATE_TEST_SUITE_P(Pools, WokenThreads, ::testing::Values(Waking::kAll, Waking::kOneByOne),
                         [](const auto& info) { return info.index == 0 ? "All" : "OneByOne"; });

// Tasks that take long, some submitted together and some alone: hangs when one waits although a
// thread sleeps.
TEST_P(WokenThreads, LeaveNoTaskBehind) {
  constexpr int kTasks = 6;
  NoLog log;
  std::deque<std::latch> rounds;
  std::deque<MeetTask> tasks;
  ThreadPool pool("test", kTasks, log, GetParam());
  ASSERT_TRUE(pool.start());
  for (int round = 0; round < 200; ++round) {
    std::latch& together = rounds.emplace_back(kTasks);
    PoolChain chain;
    for (int i = 0; i < kTasks / 2; ++i) chain.push(tasks.emplace_back(together));
    pool.submit(chain);
    for (int i = kTasks / 2; i < kTasks; ++i) pool.submit(tasks.emplace_back(together));
    together.wait();
  }
}

TEST(ThreadPool, StartsThreadsWhileTasksWait) {
  constexpr int kTasks = 4;
  std::latch together(kTasks);  // hangs unless all run at the same time
  std::deque<MeetTask> tasks;
  NoLog log;
  ThreadPool pool("test", kTasks, log);
  ASSERT_TRUE(pool.start());
  for (int i = 0; i < kTasks; ++i) pool.submit(tasks.emplace_back(together));
  together.wait();
  EXPECT_EQ(pool.threads(), static_cast<std::size_t>(kTasks));
}

std::atomic<int> threads_allowed = 0;

rt::IoResult<pthread_t> start_if_allowed(const std::string& name, std::size_t stack_bytes,
                                         void* (*function)(void*), void* argument) {
  if (threads_allowed.fetch_sub(1) <= 0) return std::unexpected(rt::io_error_from_errno(EAGAIN));
  return start_thread_named(name, stack_bytes, function, argument);
}

// A thread that could not be started used to abort a broker that had served for days.
TEST(ThreadPool, GoesOnWithTheThreadsItHasWhenMoreAreRefused) {
  NoLog log;
  std::atomic<int> count = 0;
  std::deque<CountTask> tasks;
  threads_allowed = 1;
  {
    ThreadPool pool("test", 4, log, Waking::kAll, &start_if_allowed);
    ASSERT_TRUE(pool.start());
    // In pairs: a thread that keeps up with single tasks never needs another one.
    for (int i = 0; i < 500; ++i) {
      PoolChain pair;
      for (int k = 0; k < 2; ++k) pair.push(tasks.emplace_back(count));
      pool.submit(pair);
    }
    EXPECT_EQ(pool.threads(), 1U);
  }
  EXPECT_EQ(count.load(), 1000);
  EXPECT_EQ(log.lines, 1);
}

TEST(ThreadPool, TakesMoreThreadsWhenTheyAreAllowedAgain) {
  constexpr int kTasks = 2;
  NoLog log;
  std::atomic<int> count = 0;
  std::latch together(kTasks);
  std::deque<CountTask> tasks;
  std::deque<MeetTask> meeting;
  threads_allowed = 1;
  ThreadPool pool("test", kTasks, log, Waking::kAll, &start_if_allowed);
  ASSERT_TRUE(pool.start());
  for (int i = 0; i < kTasks; ++i) pool.submit(meeting.emplace_back(together));
  threads_allowed = 1;
  // The first thread waits for a second one, which comes with one of these.
  for (int i = 0; i < 100; ++i) pool.submit(tasks.emplace_back(count));
  together.wait();
  EXPECT_EQ(pool.threads(), 2U);
}

TEST(ThreadPool, WithoutASingleThreadItDoesNotStart) {
  NoLog log;
  threads_allowed = 0;
  ThreadPool pool("test", 4, log, Waking::kAll, &start_if_allowed);
  EXPECT_FALSE(pool.start());
}

}  // namespace
}  // namespace moldau::io::internal
