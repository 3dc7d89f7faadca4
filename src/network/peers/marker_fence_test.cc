// Which marker requests a leader still takes.
#include "peers/marker_fence.h"

#include <gtest/gtest.h>

#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

MarkerStamp stamp_for(MarkerFence& sender, std::int32_t leader) {
  return wire::marker_stamp_in({sender.stamp(base::BrokerId(leader))}).value_or(MarkerStamp{});
}

TEST(MarkerFence, RejectsARequestThatArrivesAfterItsRetry) {
  MarkerFence sender(7);
  MarkerFence restarted(8);
  MarkerFence leader(9);
  const MarkerStamp late = stamp_for(sender, 2);
  EXPECT_TRUE(leader.admit(late));
  sender.give_up(base::BrokerId(2));
  EXPECT_TRUE(leader.admit(stamp_for(sender, 2)));
  EXPECT_FALSE(leader.admit(late));
  EXPECT_TRUE(leader.admit(stamp_for(sender, 2)));
  EXPECT_TRUE(leader.admit(stamp_for(restarted, 2)));
  EXPECT_EQ(stamp_for(sender, 3).given_up, 0U);
}

TEST(MarkerFence, ForgetsTheSenderThatGaveUpLongestAgo) {
  MarkerFence leader(0);
  for (std::uint64_t i = 0; i < MarkerFence::kSendersMax; ++i) ASSERT_TRUE(leader.admit({i, 1}));
  ASSERT_TRUE(leader.admit({0, 2}));
  ASSERT_TRUE(leader.admit({MarkerFence::kSendersMax, 1}));
  EXPECT_FALSE(leader.admit({0, 1}));
  EXPECT_TRUE(leader.admit({1, 0}));
}

TEST(MarkerFence, IgnoresAMalformedStamp) {
  EXPECT_FALSE(wire::marker_stamp_in({}));
  EXPECT_FALSE(
      wire::marker_stamp_in({wire::UnknownTag{.tag = wire::kMarkerStampTag, .bytes = {}}}));
}

}  // namespace
}  // namespace moldau::broker
