#include "io/internal/thread_plan.h"

#include <algorithm>
#include <optional>
#include <set>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::io::internal {
namespace {

using namespace std::chrono_literals;

// Loops that want a part of a thread's time. Those of a thread that has too little get less.
class PlannedNode {
 public:
  explicit PlannedNode(std::size_t loops) : wanted(loops), plan_(loops), samples_(loops) {}

  void look(base::Duration passed) {
    std::vector<base::Duration> cpu(samples_.size());
    for (std::size_t i = 0; i < samples_.size(); ++i) {
      double part = wanted[i] / std::max(1.0, wanted_of(thread_of(i)));
      if (stuck && thread_of(*stuck) == thread_of(i)) part = stuck == i ? 1 : 0;
      samples_[i].busy = std::chrono::duration_cast<base::Duration>(passed * part);
      samples_[i].in_turn = stuck == i;
      samples_[i].turns += stuck == i ? 0 : 1;
      cpu[thread_of(i)] += samples_[i].busy * core_percent / 100;
    }
    for (const auto [loop, thread] : plan_.look(samples_, cpu, passed)) {
      EXPECT_FALSE(samples_[loop].in_turn);
      EXPECT_NE(thread_of(loop), thread);
      samples_[loop].thread = thread;
      ++moves;
    }
  }
  void live(base::Duration time) {
    while (plan_.next_look() <= time) {
      time -= plan_.next_look();
      look(plan_.next_look());
    }
  }
  void want(double each) { std::ranges::fill(wanted, each); }

  [[nodiscard]] std::size_t thread_of(std::size_t loop) const { return samples_[loop].thread; }
  [[nodiscard]] double wanted_of(std::size_t thread) const {
    double sum = 0;
    for (std::size_t i = 0; i < wanted.size(); ++i) sum += thread_of(i) == thread ? wanted[i] : 0;
    return sum;
  }
  [[nodiscard]] bool is_alone(std::size_t loop) const {
    return std::ranges::count(samples_, thread_of(loop), &ThreadPlan::Sample::thread) == 1;
  }
  [[nodiscard]] std::size_t threads() const {
    std::set<std::size_t> used;
    for (const auto& sample : samples_) used.insert(sample.thread);
    return used.size();
  }

  std::vector<double> wanted;
  std::optional<std::size_t> stuck;
  int core_percent = 100;  // of its busy time, a thread has a core
  std::size_t moves = 0;

 private:
  ThreadPlan plan_;
  std::vector<ThreadPlan::Sample> samples_;
};

TEST(ThreadPlan, LightLoopsStayOnOneThread) {
  PlannedNode node(32);
  node.want(0.6 / 32);
  node.live(1min);
  EXPECT_EQ(node.moves, 0U);
}

TEST(ThreadPlan, APauseOfTheProcessSplitsNothing) {
  PlannedNode node(32);
  node.live(1s);
  node.stuck = 5;
  node.look(3s);
  node.stuck.reset();
  node.live(1s);
  EXPECT_EQ(node.moves, 0U);
}

TEST(ThreadPlan, SaturatedLoopsGetAThreadEachAndJoinSlowly) {
  PlannedNode node(32);
  node.live(1s);
  node.want(1);
  node.live(60ms);
  EXPECT_EQ(node.threads(), 2U);
  node.live(40ms);
  EXPECT_EQ(node.threads(), 32U);
  node.want(0.001);
  node.live(1900ms);
  EXPECT_EQ(node.threads(), 32U);
  node.live(3s);
  EXPECT_EQ(node.threads(), 1U);
}

TEST(ThreadPlan, TheFirstSplitTakesLoopZeroFromAStuckLoop) {
  for (std::size_t stuck = 1; stuck < 8; ++stuck) {
    PlannedNode node(8);
    node.want(0.03);
    node.live(1s);
    node.stuck = stuck;
    node.live(60ms);
    EXPECT_NE(node.thread_of(0), node.thread_of(stuck));
    node.live(1min);
    EXPECT_TRUE(node.is_alone(stuck));
    EXPECT_EQ(node.threads(), 2U);
  }
}

TEST(ThreadPlan, ThreadsThatMostlyWaitForACoreDoNotMultiply) {
  PlannedNode node(32);
  node.want(1);
  node.core_percent = 30;
  node.live(1min);
  EXPECT_EQ(node.threads(), 1U);
  node.core_percent = 50;
  node.live(100ms);
  EXPECT_EQ(node.threads(), 32U);
}

TEST(ThreadPlan, ATurnThatWaitsWithoutCpuLosesTheOtherLoops) {
  PlannedNode node(8);
  node.live(1s);
  node.stuck = 3;
  node.core_percent = 0;
  node.live(180ms);
  EXPECT_TRUE(node.is_alone(3));
}

TEST(ThreadPlan, AnySteadyLoadComesToRestWithNoSharedThreadBusy) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    base::Rng rng(seed);
    PlannedNode node(2 + rng.below(15));
    for (int phase = 0; phase < 3; ++phase) {
      const std::uint64_t most = 1 + rng.below(1000);
      for (double& each : node.wanted) {
        each = rng.chance(1, 2) ? 0 : static_cast<double>(rng.below(most)) / 1000;
      }
      node.live(15s);
      const std::size_t moves = node.moves;
      node.live(5s);
      EXPECT_EQ(node.moves, moves);
      for (std::size_t i = 0; i < node.wanted.size(); ++i) {
        EXPECT_TRUE(node.is_alone(i) || node.wanted_of(node.thread_of(i)) < 0.72) << i;
      }
    }
  }
}

}  // namespace
}  // namespace moldau::io::internal
