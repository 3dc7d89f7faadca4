// Which sizes count as growing.
#include "sim/scenario/levels.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

std::vector<std::string> growth_in(std::initializer_list<std::uint64_t> sizes) {
  Levels levels;
  for (const std::uint64_t size : sizes) {
    levels.add(size == 0 ? Levels::Sample() : Levels::Sample{{"ids", size}});
  }
  return levels.growing();
}

TEST(Levels, FindsALeakAndShowsItsCourse) {
  EXPECT_EQ(growth_in({1, 2, 3, 4, 5, 6}), std::vector<std::string>{"not level: ids: 1 2 3 4 5 6"});
}

TEST(Levels, FindsWhatCameLateAndStays) { EXPECT_EQ(growth_in({0, 0, 0, 1, 1, 1}).size(), 1U); }

TEST(Levels, FindsASmallLeakInALargeTableAcrossARestart) {
  EXPECT_EQ(growth_in({321, 324, 327, 330, 333, 336, 333, 336, 339, 342, 345, 348}).size(), 1U);
}

TEST(Levels, PassesOverOffsetsThatGainDigits) {
  EXPECT_TRUE(growth_in({600, 638, 640, 645, 648, 648, 651, 651, 650, 654, 654, 654}).empty());
}

TEST(Levels, PassesOverAPeakThatEnds) {
  EXPECT_TRUE(growth_in({1, 4, 8, 4, 8, 90, 4, 8, 4, 8, 9, 30}).empty());
}

}  // namespace
}  // namespace moldau::sim
