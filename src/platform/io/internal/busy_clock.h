// BusyClock measures the time for which an event loop is being run, by whichever thread. Request
// quotas read it before and after a piece of work. The thread that runs the loop writes it, and any
// thread may read it.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/time.h"

namespace moldau::io::internal {

class BusyClock {
 public:
  void start(base::Instant now) { set((now.since_start - read(now)).count()); }
  void stop(base::Instant now) { set(-read(now).count()); }

  [[nodiscard]] base::Duration read(base::Instant now) const {
    const base::Duration state(state_.load(std::memory_order_relaxed));
    return state.count() > 0 ? now.since_start - state : -state;
  }

 private:
  void set(std::int64_t state) { state_.store(state, std::memory_order_relaxed); }

  // The state is one word, so that no reader sees half a change. While the clock runs, it holds the
  // instant at which the clock would have read zero. Otherwise it holds the reading, negated.
  std::atomic<std::int64_t> state_{0};
};

}  // namespace moldau::io::internal
