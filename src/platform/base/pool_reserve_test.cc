#include "base/pool_reserve.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

struct SharedPool {
  std::size_t max;
  std::atomic<std::size_t> used = 0;
  PoolReserve reserve{};

  bool take(std::uint64_t owner) { return reserve.try_take(PoolOwner{owner}, 1, used, max); }
  std::size_t fill(std::uint64_t owner) {
    std::size_t count = 0;
    while (take(owner)) ++count;
    return count;
  }
};

TEST(PoolReserve, EachPrincipalLeavesHalfOfTheRest) {
  SharedPool pool{1600};
  EXPECT_EQ(pool.reserve.room(PoolOwner{1}, {0, 1600}), 1500U);
  EXPECT_EQ(pool.fill(1), 1500U);
  EXPECT_EQ(pool.fill(2), 50U);
  EXPECT_EQ(pool.fill(3), 25U);
  EXPECT_EQ(pool.fill(0), 25U);
  pool.used = 0;
  EXPECT_EQ(pool.fill(1), 1500U);
}

TEST(PoolReserve, APoolOfAnySizeHasRoomForASecondPrincipal) {
  EXPECT_EQ(SharedPool{1}.fill(1), 1U);
  for (std::size_t max = 2; max < 100; ++max) {
    SharedPool pool{max};
    EXPECT_GE(pool.fill(1), max - std::max<std::size_t>(max / 16, 1));
    EXPECT_TRUE(pool.take(2)) << max;
    EXPECT_LE(pool.used, max);
  }
}

TEST(PoolReserve, ComingAndGoingChangesNoShare) {
  SharedPool pool{1600};
  pool.fill(1);
  for (std::size_t round = 0; round < 300; ++round) {
    ASSERT_TRUE(pool.take(2));
    pool.used -= 1 + round;
    ASSERT_EQ(pool.fill(1), round);
  }
}

TEST(PoolReserve, NodesThatComeAndGoChangeNoShare) {
  SharedPool pool{1600};
  pool.fill(1);
  for (std::size_t round = 0; round < 300; ++round) {
    pool.used += 10;
    ASSERT_FALSE(pool.take(1));
    pool.used -= 10;
    ASSERT_FALSE(pool.take(1));
  }
}

TEST(PoolReserve, ASlowLeakIsNotChargedToAnother) {
  SharedPool pool{1600, 1400};
  for (std::size_t round = 0; round < 300; ++round) {
    ASSERT_TRUE(pool.take(2) && pool.take(2)) << round;
    pool.take(1);
    pool.reserve.gave_back(PoolOwner{2}, 2);
    pool.used -= 2;
  }
}

TEST(PoolReserve, WhatOneTakesBeyondItsRoomIsNotTakenFromOthers) {
  PoolReserve reserve;
  reserve.took(PoolOwner{1}, 1800, {0, 1600});
  EXPECT_EQ(reserve.room(PoolOwner{1}, {1800, 1600}), 0U);
  EXPECT_EQ(reserve.room(PoolOwner{2}, {1800, 1600}), 50U);
}

TEST(PoolReserve, AnExcessThatComesAndGoesGivesNoRoom) {
  SharedPool pool{1600};
  pool.fill(1);
  pool.reserve.took(PoolOwner{1}, 10, {1500, 1600});
  pool.reserve.gave_back(PoolOwner{1}, 10);
  EXPECT_EQ(pool.fill(1), 0U);
  EXPECT_EQ(pool.fill(2), 50U);
}

TEST(PoolReserve, NobodyPaysOffTheExcessOfAnother) {
  SharedPool pool{1600, 1800};
  pool.reserve.took(PoolOwner{1}, 1800, {0, 1600});
  ASSERT_EQ(pool.fill(2), 50U);
  pool.reserve.gave_back(PoolOwner{2}, 50);
  pool.used -= 50;
  EXPECT_EQ(pool.fill(1), 0U);
  EXPECT_EQ(pool.fill(2), 50U);
}

TEST(PoolReserve, ReportsTheLevelAtWhichItFirstRefuses) {
  for (const PoolOwner owner : {PoolOwner::kNobody, PoolOwner{1}}) {
    for (std::size_t max = 2; max < 200; ++max) {
      PoolReserve reserve;
      std::size_t used = 0;
      while (reserve.try_take(owner, 1, {used, max})) ++used;
      EXPECT_EQ(reserve.use("pool", {used, max}).max, used) << max;
    }
  }
}

}  // namespace
}  // namespace moldau::base
