#include "io/internal/loop_work.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "base/assert.h"
#include "io/internal/event_loop.h"
#include "io/internal/shared.h"

namespace moldau::io::internal {
namespace {

base::Duration cpu_of_this_worker() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

void execute_and_bill(rt::WorkItem& item) {
  if (item.bill == nullptr) return item.execute();
  const base::Duration began = cpu_of_this_worker();
  item.execute();
  item.bill->add(cpu_of_this_worker() - began);
}

// Enough to keep all threads busy.
std::size_t items_of_owner_max() {
  static const std::size_t most = std::max(8U, 2 * std::thread::hardware_concurrency());
  return most;
}

}  // namespace

LoopWork::Slot::Slot(LoopWork& work)
    : PoolTask([](PoolTask& task) {
        auto& slot = static_cast<Slot&>(task);
        execute_and_bill(*slot.item);
        slot.owner->loop_->post(slot);
      }),
      rt::Job([](rt::Job& job) {
        auto& slot = static_cast<Slot&>(job);
        slot.owner->finished(slot);
      }),
      owner(&work) {}

LoopWork::LoopWork(EventLoop& loop) : loop_(&loop) {}
LoopWork::~LoopWork() = default;

void LoopWork::submit(rt::WorkItem& item) {
  ASSERT(loop_->is_current());
  if (item.owner != base::PoolOwner::kNobody) {
    Owned& owned = owned_[item.owner];
    if (owned.in_line == items_of_owner_max()) return owned.waiting.push_back(&item);
    ++owned.in_line;
  }
  line_up(item);
}

void LoopWork::line_up(rt::WorkItem& item) {
  item.runtime_next = nullptr;
  (last_ == nullptr ? first_ : last_->runtime_next) = &item;
  last_ = &item;
}

void LoopWork::abandon(rt::WorkItem&) {
  base::assertion_failed("no work in flight when its frame is destroyed", __FILE__, __LINE__);
}

void LoopWork::flush() {
  if (first_ == nullptr) return;
  PoolChain chain;
  while (first_ != nullptr && in_flight_ < kInFlightMax) {
    if (free_slots_.empty()) {
      slots_.push_back(std::make_unique<Slot>(*this));
      free_slots_.push_back(slots_.back().get());
    }
    Slot* slot = free_slots_.back();
    free_slots_.pop_back();
    slot->item = first_;
    first_ = first_->runtime_next;
    if (first_ == nullptr) last_ = nullptr;
    ++in_flight_;
    chain.push(*slot);
  }
  loop_->shared().compute.submit(chain);
}

void LoopWork::finished(Slot& slot) {
  rt::WorkItem& item = *slot.item;
  slot.item = nullptr;
  free_slots_.push_back(&slot);
  --in_flight_;
  if (const auto found = owned_.find(item.owner); found != owned_.end()) {
    Owned& owned = found->second;
    if (!owned.waiting.empty()) {
      line_up(*owned.waiting.front());
      owned.waiting.pop_front();
    } else if (--owned.in_line == 0) {
      owned_.erase(found);
    }
  }
  loop_->post(item);
}

}  // namespace moldau::io::internal
