// ThreadPlan decides which thread runs which loop. It knows only how long each loop was busy, and
// nothing of the machine's cores (docs/internals/decisions/0036-threads-follow-the-load.md). A busy
// thread gives half of its work to a thread that has none. Light threads join, one loop at a time.
// It owns no clock and no thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/time.h"

namespace moldau::io::internal {

class ThreadPlan {
 public:
  struct Sample {
    std::size_t thread = 0;
    base::Duration busy{0};  // since the last look
    bool in_turn = false;    // so it cannot move
  };
  struct Move {
    std::size_t loop = 0;
    std::size_t thread = 0;
  };

  // Each look wakes a thread, so they are frequent only while a split may be near.
  static constexpr base::Duration kLookSoon = std::chrono::milliseconds(10);
  static constexpr base::Duration kLookLater = std::chrono::milliseconds(40);

  // There are as many threads as loops.
  explicit ThreadPlan(std::size_t loops) : loops_(loops), threads_(loops) {}

  // Takes a sample for each loop. A move need not be carried out.
  [[nodiscard]] std::vector<Move> look(std::span<const Sample> samples, base::Duration passed);
  [[nodiscard]] base::Duration next_look() const { return next_look_; }

 private:
  // Loads are thousandths of a thread's time.
  static constexpr std::int64_t kFull = 1000;
  static constexpr std::int64_t kBusy = 700;
  // Two threads join if they have no more than this together, which leaves room for bursts.
  static constexpr std::int64_t kLight = 400;
  // Each look adds what a thread's load exceeds kBusy by, or takes away what it lacks. This takes
  // three looks, so that a pause of the whole process splits nothing.
  static constexpr std::int64_t kPressureMax = 750;
  // One more look without a rest then splits a half again.
  static constexpr std::int64_t kPressureAfterSplit = 500;
  // No threads join for so long after a split, since a move costs two system calls a connection.
  static constexpr base::Duration kCalm = std::chrono::seconds(2);
  static constexpr base::Duration kAverageOver = std::chrono::seconds(1);

  struct Loop {
    std::int64_t lately = 0;  // each look counts half
    double average = 0;
  };
  struct Thread {
    std::vector<std::size_t> loops;
    std::int64_t load = 0;  // since the last look
    double average = 0;
    std::int64_t pressure = 0;
  };

  void take_in(std::span<const Sample> samples, base::Duration passed);
  void split(Thread& thread, std::span<const Sample> samples, std::vector<Move>& moves);
  void join(std::vector<Move>& moves);

  std::vector<Loop> loops_;
  std::vector<Thread> threads_;
  base::Duration since_split_{0};
  base::Duration next_look_ = kLookSoon;
};

}  // namespace moldau::io::internal
