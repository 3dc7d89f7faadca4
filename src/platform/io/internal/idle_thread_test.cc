#include "io/internal/idle_thread.h"

#include <thread>

#include <gtest/gtest.h>

#include "io/internal/cores.h"

namespace moldau::io::internal {
namespace {

// What a thread was when it ended; the test runs it to its end in the starter.
struct Ended {
  std::vector<std::size_t> cpus;
  int policy = -1;
  int count = 0;
};
Ended ended;

rt::IoResult<pthread_t> run_at_once(const std::string& name, std::size_t stack_bytes,
                                    void* (*function)(void*), void* argument) {
  std::thread([&] {
    function(argument);
    ended = {.cpus = affinity_cpus(), .policy = ::sched_getscheduler(0), .count = ended.count + 1};
  }).join();
  return start_thread_named(name, stack_bytes, [](void* none) { return none; }, nullptr);
}

TEST(IdleThread, IsOnItsCoreAndBehindEverybodyElse) {
  const std::size_t cpu = affinity_cpus().back();
  IdleThread thread(cpu, &run_at_once);
  ASSERT_TRUE(thread.start());
  EXPECT_EQ(ended.cpus, std::vector{cpu});
  EXPECT_EQ(ended.policy, SCHED_IDLE);
}

TEST(IdleThread, OneThatHasEndedIsFollowedByAnother) {
  IdleThread thread(affinity_cpus().back(), &run_at_once);
  ended = {};
  while (ended.count < 2) ASSERT_TRUE(thread.start());
}

// It would take the core from others: the starter would never return.
TEST(IdleThread, DoesNotPollWhereItCannotHaveItsCore) {
  constexpr std::size_t kNoSuchCpu = 100'000;
  IdleThread thread(kNoSuchCpu, &run_at_once);
  thread.set_end(base::kNever);
  rt::IoResult<void> started;
  while (started) started = thread.start();
  EXPECT_EQ(thread.cpu_time(), base::Duration::zero());
}

TEST(IdleThread, CountsItsTimeAndEndsWithItsOwner) {
  IdleThread thread(affinity_cpus().back());
  thread.set_end(base::kNever);
  ASSERT_TRUE(thread.start());
  while (thread.cpu_time() == base::Duration::zero()) std::this_thread::yield();
}

}  // namespace
}  // namespace moldau::io::internal
