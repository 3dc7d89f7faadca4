// Which features a seed or an option gives a world of the swarm.
#include "sim/scenario/swarm_pairs.h"

#include <set>
#include <string>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

TEST(SwarmPairs, AreNamedInAnyOrder) {
  EXPECT_EQ(to_text(parse_pair("queue,tier").value().value()), "tier,queue");
  EXPECT_EQ(to_text(parse_pair("forks").value().value()), "forks");
  EXPECT_FALSE(parse_pair("none").value().has_value());
  for (const char* wrong : {"", "tier,", "tiers", "tier,queue,forks", "none,tier"}) {
    ASSERT_FALSE(parse_pair(wrong).has_value()) << wrong;
    EXPECT_TRUE(parse_pair(wrong).error().contains("tier, transactions")) << wrong;
  }
}

TEST(SwarmPairs, SeedsDrawEachPair) {
  std::set<Feature> features;
  std::set<std::string> pairs;
  for (std::uint64_t seed = 1; seed <= 600; ++seed) {
    const auto pair = pair_of_seed(seed);
    ASSERT_EQ(pair.has_value(), seed % 3 != 0);
    if (!pair) continue;
    EXPECT_LT(pair->first, pair->second);
    features.insert({pair->first, pair->second});
    pairs.insert(to_text(*pair));
  }
  EXPECT_GE(features.size(), 5U);
  EXPECT_EQ(pairs.size(), features.size() * (features.size() - 1) / 2);
}

}  // namespace
}  // namespace moldau::sim
