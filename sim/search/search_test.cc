// The searches of CI, and the long one of `./test search`.
#include "sim/search/search.h"

#include <cstdio>
#include <initializer_list>

#include <gtest/gtest.h>

namespace moldau::sim::search {
namespace {

using namespace invariant;

// `tested`: the invariants that the bounds are meant for, and that must not hold by default.
Findings expect_invariants(const Bounds& bounds, std::initializer_list<std::string_view> tested) {
  Findings found = search_links(bounds);
  std::printf("     %s", found.text().c_str());
  EXPECT_TRUE(found.violations.empty());
  for (const std::string_view one : tested) EXPECT_TRUE(found.tested.contains(one)) << one;
  return found;
}

// Guards: one-writer
TEST(LinkSearch, TwoClusters) {
  const Budget budget{.records = 2, .expiries = 1, .promotions = 2, .commands = 1};
  EXPECT_TRUE(
      expect_invariants({.budget = budget}, {kWriter, kNothingLost, kDeleted, kRevoked, kWayOut})
          .complete);
}

}  // namespace
}  // namespace moldau::sim::search
