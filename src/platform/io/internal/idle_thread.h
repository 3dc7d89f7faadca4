// IdleThread keeps one core from halting, as Linux's idle=poll does for a whole machine: a thread
// of the class SCHED_IDLE that does nothing but offer the core to others. On a busy core such a
// thread hardly runs, and a killed process would wait seconds for it. So it holds no lock, and it
// is there only while it polls: it ends with its time, and when it finds the core busy. One caller
// at a time; cpu_time() from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <optional>
#include <pthread.h>
#include <sched.h>
#include <vector>

#include "base/time.h"
#include "io/internal/counter.h"
#include "io/internal/threads.h"
#include "rt/io_error.h"

namespace moldau::io::internal {

class IdleThread {
 public:
  // The core is busy when others have had it so long without a pause.
  static constexpr base::Duration kBusyAfter = std::chrono::milliseconds(100);

  explicit IdleThread(std::size_t cpu, ThreadStarter starter = &start_thread_named);
  IdleThread(const IdleThread&) = delete;
  IdleThread& operator=(const IdleThread&) = delete;
  ~IdleThread();

  // Of the thread that is there, or the next; in place of the end that was given before.
  void set_end(base::Instant end) { end_.store(end); }
  // Unless a thread is there. Fails when none can be had, or the last one could not have its core
  // and class.
  [[nodiscard]] rt::IoResult<void> start();
  [[nodiscard]] base::Duration cpu_time() const { return base::Duration(cpu_ns_.value()); }

 private:
  void run();

  std::vector<cpu_set_t> only_cpu_;
  const ThreadStarter starter_;
  std::optional<pthread_t> thread_;
  int refused_ = 0;  // the errno with which a thread has ended
  std::atomic<base::Instant> end_{};
  Counter cpu_ns_;
};

}  // namespace moldau::io::internal
