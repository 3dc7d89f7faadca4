// LoadWatcher reads how busy the loops are, and hands them over as ThreadPlan says. It has a thread
// of its own, because a thread that is stuck in a long job can give nothing away.
#pragma once

#include <condition_variable>
#include <mutex>

#include "io/internal/loop_thread.h"

namespace moldau::io::internal {

class LoadWatcher {
 public:
  explicit LoadWatcher(Crew& crew) : crew_(&crew) {}

  // Makes the calling thread the watcher, until stop().
  void run();
  // Any thread.
  void stop();

 private:
  // False after stop().
  [[nodiscard]] bool sleep_for(base::Duration time);

  Crew* crew_;
  std::mutex mutex_;
  std::condition_variable stopped_;
  bool stopping_ = false;
};

}  // namespace moldau::io::internal
