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

void expect_in_all_states(const Bounds& bounds, std::initializer_list<std::string_view> tested) {
  EXPECT_TRUE(expect_invariants(bounds, tested).complete);
}

// Each further kind of move multiplies the states by about ten, so CI has a search for each.
// Guards: one-writer
TEST(LinkSearch, TwoRecordsAndTwoPromotions) {
  expect_in_all_states({.budget = {.records = 2, .expiries = 2, .promotions = 2}},
                       {kWriter, kNothingLost, kWayOut});
}

TEST(LinkSearch, TwoPromotionsAndAnyCommand) {
  expect_in_all_states({.budget = {.records = 1, .promotions = 2, .commands = 1}},
                       {kWriter, kDeleted, kRevoked});
}

TEST(LinkSearch, OnePromotionAndAnyTwoCommands) {
  expect_in_all_states({.budget = {.promotions = 1, .commands = 2}}, {kDeleted, kRevoked});
}

TEST(LinkSearch, ARequestIsOvertaken) {
  expect_in_all_states({.budget = {.promotions = 2, .commands = 1, .delays = 1}}, {kRevoked});
}

TEST(LinkSearch, AThirdCluster) {
  expect_in_all_states({.clusters = 3, .budget = {.records = 1, .promotions = 1}}, {kCurrent});
}

TEST(LinkSearch, AThirdClusterAndAnyCommand) {
  expect_in_all_states({.clusters = 3, .budget = {.records = 1, .promotions = 1, .commands = 1}},
                       {kCurrent});
}

TEST(DISABLED_LongLinkSearch, TwoClusters) {
  expect_in_all_states({.budget = {.records = 2, .expiries = 2, .promotions = 2, .commands = 1}},
                       {kWriter, kNothingLost, kDeleted, kRevoked, kWayOut});
}

// Few kinds of move reach the long traces.
TEST(DISABLED_LongLinkSearch, ThreeClustersWithoutRecords) {
  expect_invariants({.clusters = 3, .budget = {.promotions = 2, .commands = 1}},
                    {kWriter, kDeleted, kRevoked, kWayOut});
}

TEST(DISABLED_LongLinkSearch, ThreeClustersUpToTheLimit) {
  expect_invariants({.clusters = 3,
                     .budget = {.records = 2, .expiries = 1, .promotions = 2, .commands = 1},
                     .states_max = 5'000'000},
                    {kWriter, kNothingLost, kDeleted, kCurrent, kRevoked, kWayOut});
}

}  // namespace
}  // namespace moldau::sim::search
