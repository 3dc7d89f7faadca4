// The searches that find the known faults of switchovers, failovers and deletions.
#include "sim/search/search.h"

#include <gtest/gtest.h>

namespace moldau::sim::search {
namespace {

TEST(LinkSearch, TwoClustersBreakFourInvariants) {
  const Findings found =
      search_links({.budget = {.records = 2, .expiries = 1, .promotions = 2, .commands = 1}});
  EXPECT_TRUE(found.complete);
  EXPECT_EQ(found.violations.size(), 4U) << found.text();
  using namespace invariant;
  for (const std::string_view broken : {kWriter, kNothingLost, kDeleted, kRevoked}) {
    EXPECT_TRUE(found.violations.contains(broken)) << broken;
  }
}

TEST(LinkSearch, AThirdClusterIsStaleAtLagZero) {
  const Findings found = search_links({.clusters = 3, .budget = {.records = 1, .promotions = 1}});
  EXPECT_TRUE(found.violations.contains(invariant::kCurrent)) << found.text();
}

}  // namespace
}  // namespace moldau::sim::search
