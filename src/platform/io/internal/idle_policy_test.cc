#include "io/internal/idle_policy.h"

#include <gtest/gtest.h>

namespace moldau::io::internal {
namespace {

using namespace std::chrono_literals;

class IdlePolicyTest : public ::testing::Test {
 protected:
  static constexpr base::Duration kStep = 250ms;

  IdlePolicyTest() { EXPECT_FALSE(policy_.look(now_, stolen_)); }

  // One look after so long, of which the host took so much.
  bool look(base::Duration passed, base::Duration stolen) {
    now_ = now_ + passed;
    stolen_ += stolen;
    return policy_.look(now_, stolen_);
  }
  // How long of such a time the cores polled, while the host took so many percent of it.
  base::Duration polled(base::Duration time, int percent) {
    base::Duration total{0};
    for (; time > 0s; time -= kStep) {
      if (look(kStep, kStep * percent / 100)) total += kStep;
    }
    return total;
  }

 private:
  IdlePolicy policy_;
  base::Instant now_{1h};
  base::Duration stolen_ = 10min;
};

TEST_F(IdlePolicyTest, NothingPollsOnAQuietHost) { EXPECT_EQ(polled(10min, 1), 0s); }

TEST_F(IdlePolicyTest, SinglePausesOfTheHostAreNoReason) {
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(polled(500ms, 80), 0s);
    EXPECT_EQ(polled(250ms, 0), 0s);
  }
}

TEST_F(IdlePolicyTest, PollingGoesOnWhenItHasCuredTheStealAndEndsWhenTheHostIsQuiet) {
  EXPECT_EQ(polled(750ms, 2), kStep);
  EXPECT_EQ(polled(10min, 0), IdlePolicy::kFindingHolds - kStep);
}

TEST_F(IdlePolicyTest, OnAHostThatStaysBusyCoresHaltForLessThanAHundredthOfTheTime) {
  const base::Duration total = polled(100min, 10);
  EXPECT_GT(total, 99min);
  EXPECT_LT(total, 100min - 30s);
}

TEST_F(IdlePolicyTest, AMachineThatItsHostRationsHardlyPolls) {
  EXPECT_EQ(polled(1min, 60), 2s);
  EXPECT_LT(polled(100min, 60), 2min);
}

TEST_F(IdlePolicyTest, WhatHappenedWhileNobodyLookedDoesNotCount) {
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(look(5s, 2s));
}

TEST_F(IdlePolicyTest, TheNextBurstOfAStreamPollsAtOnce) {
  ASSERT_GT(polled(1s, 10), 0s);
  EXPECT_TRUE(look(30s, 0s));
  EXPECT_FALSE(look(10min, 0s));
}

}  // namespace
}  // namespace moldau::io::internal
