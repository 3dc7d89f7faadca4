// AnswerBudget counts the bytes of the answers to one loop's connections that no peer has taken
// yet, and of the records that are on their way into such answers, from whichever loop or tunnel.
// Each fetch may take a part of what is left of half of it, and kFetchBytesMin in any case until
// all of it is taken; then fetches wait in line. So those who take much leave room for the others,
// and those who take little do not starve them either. When the answers fill all of it, clients'
// requests do not start until there is room again, and a connection that holds answers which do not
// move is closed (Server). One loop, but for what says otherwise.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>

#include "base/assert.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class AnswerBudget {
 public:
  static constexpr std::size_t kFetchBytesMin = std::size_t{256} << 10;
  // A read of at least one batch may bring so much, whatever it asks for: Kafka's default
  // message.max.bytes.
  static constexpr std::size_t kBatchBytesUsual = std::size_t{1} << 20;

  AnswerBudget(rt::Loop& loop, std::size_t bytes_max)
      : loop_(&loop), bytes_max_(bytes_max), line_(loop, 1), returned_(loop), room_(loop) {}

  // Any loop, down to fetch_bytes_max().
  [[nodiscard]] std::size_t used() const { return used_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t taken() const { return used() + held_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] bool full() const { return used() > bytes_max_; }
  // Nobody will have to wait soon.
  [[nodiscard]] bool is_ample() const { return taken() <= bytes_max_ / 2; }
  // Somebody waits for room.
  [[nodiscard]] bool contended() const {
    return full() || waiting_.load(std::memory_order_relaxed) > 0;
  }
  // A fetch may read without waiting in line.
  [[nodiscard]] bool has_room() const { return taken() < bytes_max_ && !contended(); }
  // What one fetch may read once there is room.
  [[nodiscard]] std::size_t fetch_bytes_max() const {
    const std::size_t half = bytes_max_ / 2;
    return std::max((half - std::min(half, taken())) / kFetchPart, kFetchBytesMin);
  }

  void add(std::size_t bytes) { used_.store(used() + bytes, std::memory_order_relaxed); }
  void give_back(std::size_t bytes) {
    ASSERT(bytes <= used());
    const bool was_full = full();
    used_.store(used() - bytes, std::memory_order_relaxed);
    if (was_full && !full()) returned_.notify_all();
    room_.notify_one();
  }

  // What has been read, or is about to be read, until it is part of an answer. Made and destroyed
  // on the budget's loop.
  class Hold {
   public:
    explicit Hold(AnswerBudget& budget) : budget_(&budget) {}
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() {
      set(0);
      budget_->room_.notify_one();
    }
    // Any loop, one at a time.
    void set(std::size_t bytes) {
      if (bytes != bytes_) budget_->held_.fetch_add(bytes - bytes_, std::memory_order_relaxed);
      bytes_ = bytes;
    }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] const AnswerBudget& budget() const { return *budget_; }

   private:
    AnswerBudget* budget_;
    std::size_t bytes_ = 0;
  };

  // Waits in line until there is room, and sets the hold to one batch. False when the token stopped
  // the wait.
  rt::Task<bool> wait_for_batch(Hold* hold, rt::StopToken token);
  // Look at full() again after it. False when the token stopped the wait.
  [[nodiscard]] rt::ListWait returned(rt::StopToken token) { return returned_.wait(token); }

 private:
  static constexpr std::size_t kFetchPart = 4;

  rt::Loop* loop_;
  std::size_t bytes_max_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> held_ = 0;
  std::atomic<std::size_t> waiting_ = 0;
  rt::Semaphore line_;
  rt::Signal returned_;
  rt::Signal room_;  // for the first in line
};

}  // namespace moldau::broker
