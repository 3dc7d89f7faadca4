#include "apis/let_go_times.h"

#include <vector>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

TEST(LetGoTimes, TheyGetRarerAndNeverEnd) {
  std::vector<int> starts;
  int seconds = 0;
  bool before = false;
  for (int at = 0; at < 7000; ++at) {
    const bool now = is_time_to_let_go(std::chrono::seconds(at));
    if (now && !before) starts.push_back(at);
    seconds += now ? 1 : 0;
    before = now;
  }
  EXPECT_EQ(starts, (std::vector{0, 16, 48, 112, 240, 496, 1008, 2032, 4080, 6128}));
  EXPECT_EQ(seconds, 4 * std::ssize(starts));
}

}  // namespace
}  // namespace moldau::broker
