// The kernel tells of a page that it could not write to whoever syncs the file first, and to nobody
// else: another sync of the file works right after that, and proves nothing until the first one's
// task has run and reported it. PendingSyncs counts the syncs of logs' files from their beginning
// until then, for whoever is about to rely on one. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "rt/loop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::storage::internal {

class PendingSyncs {
 public:
  explicit PendingSyncs(rt::Loop& loop) : changed_(loop) {}

  // From before the sync until its error, if there is one, was reported.
  class Sync {
   public:
    explicit Sync(PendingSyncs& all) : all_(&all), period_(all.first_ + all.counts_.size() - 1) {
      ++all.counts_.back();
    }
    Sync(const Sync&) = delete;
    Sync& operator=(const Sync&) = delete;
    ~Sync() {
      --all_->counts_[period_ - all_->first_];
      all_->forget_ended();
    }

   private:
    PendingSyncs* all_;
    std::uint64_t period_;
  };

  // Returns when all that are under way now have ended.
  [[nodiscard]] rt::Task<> settle() {
    const std::uint64_t last = first_ + counts_.size() - 1;
    counts_.push_back(0);
    forget_ended();
    while (first_ <= last) co_await changed_.wait();
  }

 private:
  void forget_ended() {
    if (counts_.size() == 1 || counts_.front() > 0) return;
    while (counts_.size() > 1 && counts_.front() == 0) {
      counts_.pop_front();
      ++first_;
    }
    changed_.notify_all();
  }

  // By period: each call of settle() ends one.
  std::deque<std::size_t> counts_{0};
  std::uint64_t first_ = 0;
  rt::Signal changed_;
};

}  // namespace moldau::storage::internal
