#include "io/internal/memory_trimmer.h"

#include <memory>

#include "base/assert.h"
#include "io/internal/heap.h"
#include "io/internal/shared.h"
#include "io/internal/thread_pool.h"

namespace moldau::io::internal {

MemoryTrimmer::Look::Look(MemoryTrimmer& trimmer)
    : rt::Timer([](rt::Job& job) { static_cast<Look&>(job).owner->look(); }), owner(&trimmer) {}

MemoryTrimmer::MemoryTrimmer(Shared& shared, rt::Loops loops)
    : shared_(&shared), loops_(loops), timer_(*this) {}

MemoryTrimmer::~MemoryTrimmer() { ASSERT(!timer_.armed()); }

void MemoryTrimmer::start() { loops_.front()->arm(timer_, loops_.front()->now() + kLookEvery); }

void MemoryTrimmer::stop() {
  if (timer_.armed()) loops_.front()->disarm(timer_);
}

base::Duration MemoryTrimmer::busy() const {
  base::Duration total{0};
  for (const rt::Loop* loop : loops_) total += loop->stats().busy;
  return total;
}

void MemoryTrimmer::look() {
  const base::Duration lately = busy() - busy_before_;
  busy_before_ += lately;
  start();
  const auto loops = static_cast<std::int64_t>(loops_.size());
  if (lately * 1000 / kLookEvery / loops > kBusyPermilleMax) return;
  const auto trim = [](PoolTask& task) {
    const std::unique_ptr<PoolTask> self(&task);
    if (heap_use().trimmable_bytes >= kTrimBytesMin) trim_heap();
  };
  shared_->bulk.submit(*std::make_unique<PoolTask>(trim).release());
}

}  // namespace moldau::io::internal
