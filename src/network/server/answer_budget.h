// AnswerBudget counts the bytes of one loop's answers that no peer has taken yet, and of the
// records that fetches have read for theirs. Each fetch may take a part of what is left of half of
// it, and kFetchBytesMin in any case until all of it is taken; then one batch. So those who take
// much leave room for the others, and those who take little do not starve them either. When the
// answers fill all of it, the connections of clients are not read until there is room again, and a
// connection that holds answers which do not move is closed (Server). The limit may be passed by
// the answers to the requests that were already read. One loop.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/assert.h"
#include "rt/sync.h"

namespace moldau::broker {

class AnswerBudget {
 public:
  static constexpr std::size_t kFetchBytesMin = std::size_t{256} << 10;

  AnswerBudget(rt::Loop& loop, std::size_t bytes_max) : bytes_max_(bytes_max), returned_(loop) {}

  [[nodiscard]] std::size_t used() const { return used_; }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] bool full() const { return used_ > bytes_max_; }
  // Nobody will have to wait soon.
  [[nodiscard]] bool is_ample() const { return used_ + held_ <= bytes_max_ / 2; }
  void add(std::size_t bytes) { used_ += bytes; }
  void give_back(std::size_t bytes) {
    ASSERT(bytes <= used_);
    const bool was_full = full();
    used_ -= bytes;
    if (was_full && !full()) returned_.notify_all();
  }
  // What one fetch may read.
  [[nodiscard]] std::size_t fetch_bytes_max() const {
    const std::size_t taken = used_ + held_;
    if (taken >= bytes_max_) return 0;
    return std::max(is_ample() ? (bytes_max_ / 2 - taken) / kFetchPart : 0, kFetchBytesMin);
  }

  // What a fetch has read, or is about to read, until it is part of an answer.
  class Hold {
   public:
    explicit Hold(AnswerBudget& budget) : budget_(&budget) {}
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() { set(0); }
    void set(std::size_t bytes) {
      budget_->held_ = budget_->held_ - bytes_ + bytes;
      bytes_ = bytes;
    }

   private:
    AnswerBudget* budget_;
    std::size_t bytes_ = 0;
  };

  // Look at full() again after it. False when the token stopped the wait.
  [[nodiscard]] rt::ListWait returned(rt::StopToken token) { return returned_.wait(token); }

 private:
  static constexpr std::size_t kFetchPart = 4;

  std::size_t bytes_max_;
  std::size_t used_ = 0;
  std::size_t held_ = 0;
  rt::Signal returned_;
};

}  // namespace moldau::broker
