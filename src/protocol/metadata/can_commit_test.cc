#include "metadata/can_commit.h"

#include <gtest/gtest.h>

#include "metadata/rack_rules.h"

namespace moldau::metadata {
namespace {

Spread spread_over(const std::vector<std::string_view>& racks) {
  std::vector<base::BrokerId> members;
  for (int id = 0; id < std::ssize(racks); ++id) members.emplace_back(id);
  return spread_of(members, [&](auto id) { return racks[static_cast<std::size_t>(id.value())]; });
}

TEST(CanCommit, CountsEachRackAndRegionOnce) {
  EXPECT_EQ(spread_over({"eu/a", "us/a", "eu/b", "eu/a", ""}), (Spread{5, 3, 2}));
  EXPECT_EQ(spread_over({"eu", "eu/a", "eu/a/1", "/x"}), (Spread{4, 4, 1}));
}

TEST(CanCommit, OneIsNoRuleAndOnlyReplicasAreCapped) {
  EXPECT_TRUE(can_commit(spread_over({"", ""}), {.replicas = 2}));
  EXPECT_FALSE(can_commit(spread_over({"a", ""}), {.racks = 2}));
  EXPECT_FALSE(can_commit(spread_over({"eu/a", "eu/b"}), {.regions = 2}));
  EXPECT_FALSE(can_commit(spread_over({}), {}));
  EXPECT_EQ((Minimum{3, 2, 2}.capped_at(1)), (Minimum{1, 2, 2}));
}

TEST(CanCommit, ALeaderRanksByItsRackOrRegion) {
  const std::vector<std::string> listed{"eu/b", "eu", "us"};
  EXPECT_EQ(leader_rank(listed, "eu/b"), 0U);
  EXPECT_EQ(leader_rank(listed, "eu/a"), 1U);
  EXPECT_EQ(leader_rank(listed, "usa/a"), 3U);
  EXPECT_EQ(leader_rank(listed, ""), 3U);
}

}  // namespace
}  // namespace moldau::metadata
