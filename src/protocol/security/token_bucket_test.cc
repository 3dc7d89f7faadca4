// Figures worked out from Kafka's formulas (TokenBucket.java, ControllerMutationQuotaManager.java).
#include "security/token_bucket.h"

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

using namespace std::chrono_literals;

class TokenBucketTest : public ::testing::Test {
 protected:
  static constexpr double kRate = 10;  // 110 fit into eleven windows of a second

  void take(double value) { bucket.take(value, kRate, windows, now); }
  std::int64_t overdrawn() { return bucket.overdrawn_for(kRate, windows, now).count(); }

  TokenBucket bucket;
  QuotaWindows windows;
  base::Instant now{1h};
};

TEST_F(TokenBucketTest, OnlyWhatIsBeyondTheBurstHasToBeWaitedFor) {
  EXPECT_EQ(overdrawn(), 0);
  take(110);
  EXPECT_EQ(overdrawn(), 0);
  take(50);
  EXPECT_EQ(overdrawn(), 5'000);
  now = now + 2s;
  EXPECT_EQ(overdrawn(), 3'000);
  now = now + 3s;
  EXPECT_EQ(overdrawn(), 0);
}

TEST_F(TokenBucketTest, NeverHoldsMoreThanItsWindows) {
  take(1);
  now = now + 24h;
  take(120);
  EXPECT_EQ(overdrawn(), 1'000);
}

TEST_F(TokenBucketTest, IsForgottenWhenItIsFull) {
  EXPECT_TRUE(bucket.expired(windows, now));
  take(210);  // 100 beyond empty: 21 s until it is full
  EXPECT_FALSE(bucket.expired(windows, now + 20s));
  EXPECT_TRUE(bucket.expired(windows, now + 21s));
}

TEST_F(TokenBucketTest, ATinyRateDoesNotOverflow) {
  bucket.take(1e9, 1e-9, windows, now);
  EXPECT_GT(bucket.overdrawn_for(1e-9, windows, now).count(), 0);
}

}  // namespace
}  // namespace moldau::security
