// IdlePolling spends idle CPU on latency (RuntimeOptions::idle_poll): while readers are woken so
// often that every pause of a core delays some record, and IdlePolicy finds that it helps, the
// cores are kept from halting. Lives on loop 0: counts the woken readers four times a second, and
// does the rest on a pool thread. Without them it costs that timer and nothing else.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "base/time.h"
#include "io/internal/cores.h"
#include "io/internal/idle_policy.h"
#include "io/internal/idle_thread.h"
#include "io/internal/thread_pool.h"
#include "io/runtime.h"
#include "rt/loop.h"

namespace moldau::io::internal {

// What the process runs on.
struct Machine {
  std::vector<std::size_t> cpus;
  bool has_quota = false;
  std::function<std::vector<CpuTimes>()> times;  // of each of them; not on a loop
  ThreadStarter starter = &start_thread_named;
};
[[nodiscard]] Machine this_machine();

class IdlePolling final : private PoolTask, private rt::Timer {
 public:
  static constexpr std::uint64_t kReadersWokenMin = 100;  // a second, for each core
  static constexpr base::Duration kLookEvery = std::chrono::milliseconds(250);
  // Between two looks, of a core that is to begin: one that never halts has no use for polling.
  static constexpr base::Duration kIdleMin = std::chrono::milliseconds(20);

  // The pool is closed before this is destroyed.
  IdlePolling(IdlePoll mode, Machine machine, rt::Loops loops, ThreadPool& pool);
  ~IdlePolling();

  // Loop 0, around its life.
  void start();
  void stop();
  // What the timer does. False when no core will ever poll.
  [[nodiscard]] bool look();

  // Any thread.
  [[nodiscard]] base::Duration cpu_time() const;

 private:
  void decide();
  // False when cores cannot poll.
  [[nodiscard]] bool tell_outcome();

  const IdlePoll mode_;
  const Machine machine_;
  const rt::Loops loops_;
  ThreadPool* const pool_;
  std::uint64_t woken_before_ = 0;
  // While it is set, all below is the pool thread's.
  std::atomic<bool> deciding_{false};
  IdlePolicy policy_;
  std::vector<CpuTimes> times_before_;
  std::deque<IdleThread> threads_;  // one for each core
  rt::IoResult<void> outcome_;      // the error of a thread that could not be started
  bool has_polled_ = false;
  bool told_ = false;
};

}  // namespace moldau::io::internal
