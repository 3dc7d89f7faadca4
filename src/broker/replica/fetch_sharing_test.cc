// When a loop leaves the connection that it shares with others, and when it returns.
#include "replica/fetch_sharing.h"

#include <utility>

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

TEST(FetchSharing, OneOfTwoLoopsLeavesForLess) {
  Fetching loop{.sharing = FetchSharing(2), .now = {}};
  for (int i = 0; i < 400; ++i) loop.step({.bytes = 128 << 10});
  EXPECT_EQ(loop.sharing.place(), Place::kOwn);
}

TEST(FetchSharing, TheResponsesAfterAShortStallMoveNoLoop) {
  Fetching loop;
  for (int stall = 0; stall < 10; ++stall) {
    ASSERT_EQ(loop.step(kHeavy, 500ms), Place::kShared);
    for (int i = 0; i < 10; ++i) ASSERT_EQ(loop.step(kHeavy, 10ms), Place::kShared);
    ASSERT_EQ(loop.step(kLight, 1s), Place::kShared);
  }
}

TEST(FetchSharing, ALoopLeavesWhenItsFetchesStayHeavy) {
  for (const auto& [heavy, fetches] :
       {std::pair(kHeavy, 300), std::pair(FetchLoad{.catches_up = true}, 300),
        std::pair(FetchLoad{.syncs_slowly = true}, 300),
        std::pair(FetchLoad{.response_bytes = kHeavyResponseBytes + 1}, 3),
        std::pair(FetchLoad{.response_bytes = 600, .response_bytes_max = 1000}, 3),
        std::pair(FetchLoad{.bytes = 17 << 10, .response_bytes_max = 1 << 20}, 300),
        std::pair(FetchLoad{.lacks_room = true}, 1)}) {
    Fetching loop;
    for (int i = 1; i < fetches; ++i) ASSERT_EQ(loop.step(heavy), Place::kShared);
    EXPECT_EQ(loop.step(heavy), Place::kLeaving);
    EXPECT_TRUE(loop.sharing.shares());
    EXPECT_EQ(loop.step({}), Place::kOwn);
    EXPECT_FALSE(loop.sharing.shares());
  }
}

TEST(FetchSharing, ALoopReturnsWhenItHasBeenLight) {
  Fetching loop;
  EXPECT_EQ(loop.step({.lacks_room = true}), Place::kLeaving);
  EXPECT_EQ(loop.step({}), Place::kOwn);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(loop.step(kHeavy, 1h), Place::kOwn);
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
