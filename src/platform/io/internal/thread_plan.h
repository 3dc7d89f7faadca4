// ThreadPlan decides which thread runs which loop. It knows only how long loops and threads were
// busy, and nothing of the machine's cores. A busy thread gives half of its work to a thread that
// has none. Light threads join, one loop at a time. It owns no clock and no thread. Decision 36 has
// the reasons.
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
    base::Duration busy{0};   // since the last look
    std::uint64_t turns = 0;  // that have begun
    bool in_turn = false;     // so it cannot move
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

  // Takes a sample for each loop, and each thread's CPU time since the last look. A move need not
  // be carried out.
  [[nodiscard]] std::vector<Move> look(std::span<const Sample> samples,
                                       std::span<const base::Duration> cpu, base::Duration passed);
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
  // A thread that waits for a core in a turn looks busy, and further threads make all wait longer.
  // So it counts for this many times its CPU time at most. With half a core it still splits.
  static constexpr std::int64_t kLoadPerCpuMax = 2;
  // A turn that lasts so long counts without CPU time too: it may wait for the disk in a page
  // fault.
  static constexpr base::Duration kStuck = std::chrono::milliseconds(100);
  // No threads join for so long after a split, since a move costs two system calls a connection.
  static constexpr base::Duration kCalm = std::chrono::seconds(2);
  static constexpr base::Duration kAverageOver = std::chrono::seconds(1);

  struct Loop {
    std::int64_t lately = 0;  // each look counts half
    double average = 0;
    std::uint64_t turns = 0;
    base::Duration in_this_turn{0};
  };
  struct Thread {
    std::vector<std::size_t> loops;
    base::Duration busy{0};  // these two since the last look
    std::int64_t load = 0;
    double average = 0;
    std::int64_t pressure = 0;
  };

  void take_in(std::span<const Sample> samples, std::span<const base::Duration> cpu,
               base::Duration passed);
  void split(Thread& thread, std::span<const Sample> samples, std::vector<Move>& moves);
  void join(std::vector<Move>& moves);

  std::vector<Loop> loops_;
  std::vector<Thread> threads_;
  base::Duration since_split_{0};
  base::Duration next_look_ = kLookSoon;
};

}  // namespace moldau::io::internal
