// Figures worked out from Kafka's formulas, and its own examples (ClientQuotaManagerTest.java,
// ClientRequestQuotaManagerTest.java).
#include "security/quota_rate.h"

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

using namespace std::chrono_literals;

class QuotaRateTest : public ::testing::Test {
 protected:
  std::int64_t add(double value, double limit = 500) {
    return rate.add(value, limit, windows, now).count();
  }
  QuotaRate rate;
  QuotaWindows windows;
  base::Instant now{1h};
};

TEST_F(QuotaRateTest, PausesUntilTheRateIsTheLimitAgain) {
  for (int i = 0; i < 10; ++i, now = now + 1s) EXPECT_EQ(add(400), 0);
  now = now + 500ms;
  // 6300 in 10.5 s are 600 a second: (600 - 500) / 500 * 10.5 s.
  EXPECT_EQ(add(2'300), 2'100);
  now = now + 2'100ms;
  for (int i = 0; i < 10; ++i, now = now + 1s) static_cast<void>(add(400));
  EXPECT_EQ(add(0), 0);  // The burst is out of sight.
}

TEST_F(QuotaRateTest, ABurstAfterAPauseMayFillAllWindows) {
  // Ten whole windows are taken for granted: 5000 in 10 s is the limit.
  EXPECT_EQ(add(5'000), 0);
  EXPECT_EQ(add(1), 2);  // 5001 / 10 s: 0.1 / 500 * 10 s
  now = now + 500ms;     // 10.5 s
  EXPECT_EQ(add(0), 0);
}

TEST_F(QuotaRateTest, ABurstCountsForAllWindowsAndThenNotAtAll) {
  EXPECT_EQ(add(50'000), 90'000);
  for (int i = 1; i <= 10; ++i) {
    now = now + 1s;
    EXPECT_GT(add(0), 0) << i;
  }
  now = now + 1s;
  EXPECT_EQ(add(0), 0);
}

TEST_F(QuotaRateTest, WhatIsTakenBackWasNeverThere) {
  EXPECT_EQ(add(4'000), 0);
  EXPECT_GT(add(3'000), 0);
  rate.take_back(3'000);
  EXPECT_EQ(add(1'000), 0);
  EXPECT_GT(add(1), 0);
}

TEST_F(QuotaRateTest, AnExpiredRateIsAsGoodAsANewOne) {
  static_cast<void>(add(50'000));
  now = now + 10'999ms;
  EXPECT_FALSE(rate.expired(windows, now));
  now = now + 1ms;
  EXPECT_TRUE(rate.expired(windows, now));
  QuotaRate fresh;
  for (const double value : {3'000, 2'000, 7}) {
    EXPECT_EQ(add(value), fresh.add(value, 500, windows, now).count());
    now = now + 300ms;
  }
}

TEST_F(QuotaRateTest, TheSettingsSayHowFarItLooks) {
  windows = {.count = 3, .length = 10s};
  EXPECT_EQ(add(10'000), 0);          // two windows of 10 s
  EXPECT_EQ(add(500), 1'000);         // 525 a second: 25 / 500 * 20 s
  EXPECT_EQ(add(1e300), 2147483647);  // as long as an answer can say
}

}  // namespace
}  // namespace moldau::security
