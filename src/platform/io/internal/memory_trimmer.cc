#include "io/internal/memory_trimmer.h"

#include <memory>
#include <utility>

#include "base/assert.h"
#include "io/internal/heap.h"
#include "io/internal/shared.h"
#include "io/internal/thread_pool.h"

namespace moldau::io::internal {

MemoryTrimmer::Look::Look(MemoryTrimmer& trimmer, void (MemoryTrimmer::*method)())
    : rt::Timer([](rt::Job& job) {
        const auto& self = static_cast<Look&>(job);
        (self.owner->*self.action)();
      }),
      owner(&trimmer),
      action(method) {}

MemoryTrimmer::MemoryTrimmer(Shared& shared, rt::Loops loops)
    : shared_(&shared),
      loops_(loops),
      timer_(*this, &MemoryTrimmer::look),
      watch_(*this, &MemoryTrimmer::watch_limit) {}

MemoryTrimmer::~MemoryTrimmer() { ASSERT(!timer_.armed() && !watch_.armed()); }

void MemoryTrimmer::start() {
  loops_.front()->arm(timer_, loops_.front()->now() + kLookEvery);
  if (heap_limit() > 0) watch_limit();
}

void MemoryTrimmer::stop() {
  for (Look* timer : {&timer_, &watch_}) {
    if (timer->armed()) loops_.front()->disarm(*timer);
  }
}

void MemoryTrimmer::watch_limit() {
  const std::size_t resident = heap_resident_bytes();
  const std::size_t eighth = heap_limit() / 8;
  rt::Loop& loop = *loops_.front();
  loop.arm(watch_, loop.now() + (resident > 2 * eighth ? kWatchOften : kWatchSeldom));
  const bool tight = resident > (tight_ ? 3 : 4) * eighth;
  if (std::exchange(tight_, tight) == tight) return;
  return_pages_at_once(tight);
  if (!tight) return;
  const auto trim = [](PoolTask& task) {
    const std::unique_ptr<PoolTask> self(&task);
    trim_heap();
  };
  shared_->bulk.submit(*std::make_unique<PoolTask>(trim).release());
}

base::Duration MemoryTrimmer::busy() const {
  base::Duration total{0};
  for (const rt::Loop* loop : loops_) total += loop->stats().busy;
  return total;
}

void MemoryTrimmer::look() {
  const base::Duration lately = busy() - busy_before_;
  busy_before_ += lately;
  loops_.front()->arm(timer_, loops_.front()->now() + kLookEvery);
  if (lately > kQuietBusyMax) return;
  const auto trim = [](PoolTask& task) {
    const std::unique_ptr<PoolTask> self(&task);
    if (heap_use().trimmable_bytes >= kTrimBytesMin) trim_heap();
  };
  shared_->bulk.submit(*std::make_unique<PoolTask>(trim).release());
}

}  // namespace moldau::io::internal
