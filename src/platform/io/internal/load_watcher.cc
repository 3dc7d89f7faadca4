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
  base::Instant looked = monotonic_now();
  while (sleep_for(plan.next_look())) {
    const base::Instant now = monotonic_now();
    for (std::size_t i = 0; i < loops.size(); ++i) {
      const base::Duration busy = loops[i]->busy(now);
      samples[i] = {.thread = loops[i]->seat().thread(),
                    .busy = busy - std::exchange(busy_before[i], busy),
                    .in_turn = loops[i]->seat().is_taken()};
    }
    for (const ThreadPlan::Move move : plan.look(samples, now - std::exchange(looked, now))) {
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
