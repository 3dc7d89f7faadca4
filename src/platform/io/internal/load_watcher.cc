#include "io/internal/load_watcher.h"

#include <utility>
#include <vector>

#include "io/internal/clock.h"
#include "io/internal/event_loop.h"
#include "io/internal/thread_plan.h"

namespace moldau::io::internal {

void LoadWatcher::run() {
  const auto& loops = crew_->loops;
  ThreadPlan plan(loops.size());
  std::vector<ThreadPlan::Sample> samples(loops.size());
  std::vector<base::Duration> busy_before(loops.size());
  std::vector<base::Duration> cpu(loops.size());
  std::vector<base::Duration> cpu_before(loops.size());
  std::vector<bool> cpu_is_read;
  base::Instant looked = monotonic_now();
  while (sleep_for(plan.next_look())) {
    const base::Instant now = monotonic_now();
    const base::Duration passed = now - std::exchange(looked, now);
    cpu_is_read.assign(loops.size(), false);
    for (std::size_t i = 0; i < loops.size(); ++i) {
      const base::Duration busy = loops[i]->busy(now);
      const std::size_t thread = loops[i]->seat().thread();
      samples[i] = {.thread = thread,
                    .busy = busy - std::exchange(busy_before[i], busy),
                    .turns = loops[i]->turns(),
                    .in_turn = loops[i]->seat().is_taken()};
      // That takes a system call, and a thread without loops has nothing to tell.
      if (cpu_is_read[thread]) continue;
      cpu_is_read[thread] = true;
      const auto total = crew_->threads[thread].cpu_time();
      cpu[thread] = total ? *total - std::exchange(cpu_before[thread], *total) : passed;
    }
    for (const ThreadPlan::Move move : plan.look(samples, cpu, passed)) {
      // A loop that has begun a turn meanwhile stays, and the next look sees that.
      loops[move.loop]->hand_over(move.thread);
    }
  }
}

bool LoadWatcher::sleep_for(base::Duration time) {
  std::unique_lock lock(mutex_);
  return !stopped_.wait_for(lock, time, [this] { return stopping_; });
}

void LoadWatcher::stop() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  stopped_.notify_one();
}

}  // namespace moldau::io::internal
