#include "replication/reused_epoch.h"

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

TEST(ReusedEpoch, AfterOneLeapEveryFollowerOutsideTheIsrCompares) {
  using base::LeaderEpoch;
  EXPECT_FALSE(may_be_reused(LeaderEpoch(3), LeaderEpoch(9), false));
  EXPECT_TRUE(may_be_reused(LeaderEpoch(3), LeaderEpoch(100'003), true));
  EXPECT_TRUE(may_be_reused(LeaderEpoch(100'003), LeaderEpoch(100'003), false));
  EXPECT_FALSE(may_be_reused(LeaderEpoch(100'003), LeaderEpoch(100'004), true));
}

}  // namespace
}  // namespace moldau::broker
