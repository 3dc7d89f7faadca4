#include "io/internal/thread_plan.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace moldau::io::internal {

std::vector<ThreadPlan::Move> ThreadPlan::look(std::span<const Sample> samples,
                                               std::span<const base::Duration> cpu,
                                               base::Duration passed) {
  take_in(samples, cpu, passed);
  since_split_ += passed;
  next_look_ = kLookLater;
  std::vector<Move> moves;
  for (Thread& thread : threads_) {
    if (thread.loops.size() < 2) continue;
    if (thread.pressure > 0 || thread.load >= kBusy / 2) next_look_ = kLookSoon;
    if (thread.pressure == kPressureMax) split(thread, samples, moves);
  }
  if (since_split_ >= kCalm) join(moves);
  return moves;
}

void ThreadPlan::take_in(std::span<const Sample> samples, std::span<const base::Duration> cpu,
                         base::Duration passed) {
  ASSERT(samples.size() == loops_.size() && cpu.size() == threads_.size());
  ASSERT(passed > base::Duration::zero());
  for (Thread& thread : threads_) {
    thread.loops.clear();
    thread.busy = {};
    thread.load = 0;
    thread.average = 0;
  }
  for (const Sample& sample : samples) threads_[sample.thread].busy += sample.busy;
  const double weight = std::min(1.0, std::chrono::duration<double>(passed) / kAverageOver);
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    const Sample& sample = samples[i];
    Loop& loop = loops_[i];
    Thread& thread = threads_[sample.thread];
    const bool same_turn = std::exchange(loop.turns, sample.turns) == sample.turns;
    loop.in_this_turn = sample.in_turn && same_turn ? loop.in_this_turn + passed : base::Duration{};
    std::int64_t load = std::clamp<std::int64_t>(sample.busy * kFull / passed, 0, kFull);
    const base::Duration counts = cpu[sample.thread] * kLoadPerCpuMax;
    if (counts < thread.busy && loop.in_this_turn < kStuck) load = load * counts / thread.busy;
    loop.lately = (loop.lately + load) / 2;
    loop.average += weight * (static_cast<double>(load) - loop.average);
    thread.loops.push_back(i);
    thread.load = std::min(kFull, thread.load + load);
    thread.average += loop.average;
  }
  for (Thread& thread : threads_) {
    thread.pressure =
        std::clamp<std::int64_t>(thread.pressure + thread.load - kBusy, 0, kPressureMax);
  }
}

// The loop that is in its turn stays, and may be stuck there. So loop 0, which has the quorum and
// the heartbeats, always goes to the other side.
void ThreadPlan::split(Thread& thread, std::span<const Sample> samples, std::vector<Move>& moves) {
  const auto spare = std::ranges::find_if(threads_, [](auto& each) { return each.loops.empty(); });
  ASSERT(spare != threads_.end());
  std::vector<std::size_t> loops = std::exchange(thread.loops, {});
  std::ranges::sort(loops, std::greater{}, [&](std::size_t loop) {
    return std::tuple(samples[loop].in_turn, loop == 0, loops_[loop].lately, loop);
  });
  std::int64_t surplus = 0;  // of what stays over what goes
  for (const std::size_t loop : loops) {
    const bool goes = surplus > 0;
    // Idle loops are shared out too.
    const std::int64_t load = loops_[loop].lately + 1;
    surplus += goes ? -load : load;
    (goes ? spare->loops : thread.loops).push_back(loop);
    if (goes) moves.push_back({loop, static_cast<std::size_t>(spare - threads_.begin())});
  }
  thread.pressure = kPressureAfterSplit;
  spare->pressure = kPressureAfterSplit;
  since_split_ = {};
}

// A loop goes to the thread that has more loops, so a join that has begun goes on.
void ThreadPlan::join(std::vector<Move>& moves) {
  const auto load_of = [](const Thread& thread) {
    return std::max(thread.average, static_cast<double>(thread.load));
  };
  std::vector<const Thread*> light;
  for (const Thread& thread : threads_) {
    if (!thread.loops.empty() && load_of(thread) <= kLight) light.push_back(&thread);
  }
  if (light.size() < 2) return;
  std::ranges::sort(light, std::greater{},
                    [](const Thread* each) { return std::pair(each->loops.size(), each); });
  for (auto to = light.begin(); to != light.end(); ++to) {
    for (auto from = light.end() - 1; from != to; --from) {
      if (load_of(**to) + load_of(**from) > kLight) continue;
      moves.push_back({(*from)->loops.back(), static_cast<std::size_t>(*to - threads_.data())});
      return;
    }
  }
}

}  // namespace moldau::io::internal
