// The pauses of a Backoff.
#include "base/backoff.h"

#include <set>

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

using namespace std::chrono_literals;

TEST(Backoff, DoublesToItsLimitUntilReset) {
  Backoff backoff(10ms, 50ms);
  for (const auto pause : {10ms, 20ms, 40ms, 50ms, 50ms}) EXPECT_EQ(backoff.next(), pause);
  backoff.reset();
  EXPECT_EQ(backoff.next(), 10ms);
}

TEST(Backoff, DoesNotOverflow) {
  Backoff backoff(1s, Duration::max());
  for (int i = 0; i < 100; ++i) EXPECT_GE(backoff.next(), 1s);
  EXPECT_EQ(backoff.next(), Duration::max());
}

TEST(Backoff, JitterIsAtMostAFifth) {
  Rng rng(1);
  Backoff backoff(250ms, 1s);
  std::set<Duration> seen;
  for (const auto middle : {250ms, 500ms, 1000ms, 1000ms, 1000ms}) {
    const Duration pause = backoff.next(rng);
    EXPECT_LE(std::chrono::abs(pause - middle), middle / 5);
    EXPECT_TRUE(seen.insert(pause).second);
  }
}

}  // namespace
}  // namespace moldau::base
