// When a loop leaves the connection that it shares with others, and when it returns.
#include "replica/fetch_sharing.h"

#include <gtest/gtest.h>

namespace moldau::replica {
namespace fetch_sharing {

using namespace std::chrono_literals;
using Place = FetchSharing::Place;

constexpr FetchLoad kLight{.bytes = kHeavyLoopBytes - 1, .response_bytes = kHeavyResponseBytes};
constexpr FetchLoad kHeavy{.bytes = kHeavyLoopBytes};

struct Fetching {
  Place step(const FetchLoad& load, base::Duration after = 1ms) {
    now = now + after;
    sharing.step(load, now);
    return sharing.place();
  }

  FetchSharing sharing{32};
  base::Instant now;
};

TEST(FetchSharing, ALoopWithLightResponsesStays) {
  Fetching loop;
  for (int i = 0; i < 10'000; ++i) ASSERT_EQ(loop.step(kLight), Place::kShared);
}

TEST(FetchSharing, ALoopWithRareHeavyResponsesStays) {
  Fetching loop;
  for (int i = 0; i < 10; ++i) {
    ASSERT_EQ(loop.step(kHeavy, kLightTimeToReturn), Place::kShared);
    ASSERT_EQ(loop.step(kHeavy), Place::kShared);
  }
}

TEST(FetchSharing, TheThirdHeavyResponseMakesALoopLeave) {
  for (const FetchLoad& heavy : {kHeavy, FetchLoad{.response_bytes = kHeavyResponseBytes + 1},
                                 FetchLoad{.response_bytes = 600, .response_bytes_max = 1000},
                                 FetchLoad{.catches_up = true}, FetchLoad{.syncs_slowly = true}}) {
    Fetching loop;
    EXPECT_EQ(loop.step(heavy), Place::kShared);
    EXPECT_EQ(loop.step(kLight), Place::kShared);
    EXPECT_EQ(loop.step(heavy, 4s), Place::kShared);
    EXPECT_EQ(loop.step(heavy, 4s), Place::kLeaving);
    EXPECT_TRUE(loop.sharing.shares());
    EXPECT_EQ(loop.step({}), Place::kOwn);
    EXPECT_FALSE(loop.sharing.shares());
  }
}

TEST(FetchSharing, ALoopWithoutRoomLeavesAtOnceAndReturnsWhenItHasBeenLight) {
  Fetching loop;
  EXPECT_EQ(loop.step({.lacks_room = true}), Place::kLeaving);
  EXPECT_EQ(loop.step({}), Place::kOwn);
  EXPECT_EQ(loop.step(kHeavy, kLightTimeToReturn), Place::kOwn);
  EXPECT_EQ(loop.step(kLight, kLightTimeToReturn - 1ms), Place::kOwn);
  EXPECT_EQ(loop.step(kLight), Place::kShared);
  EXPECT_EQ(loop.step(kHeavy), Place::kShared);
}

TEST(FetchSharing, AnOnlyLoopSharesNothing) {
  Fetching loop{.sharing = FetchSharing(1)};
  EXPECT_EQ(loop.step(kLight, 1h), Place::kOwn);
}

}  // namespace fetch_sharing
}  // namespace moldau::replica
