#include "sim/commits/search.h"

#include <cstdio>
#include <optional>

#include <gtest/gtest.h>

#include "base/planted.h"

namespace moldau::base {
namespace {
std::optional<PlantedBug> rule_taken_out;
}  // namespace

bool planted(PlantedBug bug) { return bug == rule_taken_out; }

}  // namespace moldau::base

namespace moldau::sim::commits {
namespace {

using base::PlantedBug;

const Bounds kReplicasChange{.replicas = "012", .minimums = {{2}, {3}, {1}}};
const Bounds kRacksChange{.replicas = "012", .minimums = {{2, 1}, {2, 2}}};
const Bounds kRegionsChange{.replicas = "042", .minimums = {{2, 2, 2}, {2, 2, 1}}};
const Bounds kOneMoves{.replicas = "023", .targets = {"013"}, .minimums = {{2, 2}}};
const Bounds kBothMove{.replicas = "02", .targets = {"13", "012"}, .minimums = {{1, 2}, {3, 1}}};
const Bounds kCancelled{.replicas = "02", .targets = {"13"}, .minimums = {{1, 2}}};

void expect_safe(const Bounds& bounds) {
  const Found found = search(bounds);
  std::printf("%zu states\n", found.states);
  EXPECT_EQ(found.violation, "") << found.trace;
  EXPECT_GT(found.commits, 100U);
}

std::string violation_with(PlantedBug bug, const Bounds& bounds) {
  base::rule_taken_out = bug;
  const Found found = search(bounds);
  base::rule_taken_out.reset();
  std::printf("%s", found.trace.c_str());
  return found.violation;
}

constexpr const char* kTooFewRacks = "the candidates are in too few racks";
constexpr const char* kLacksRecord = "a candidate lacks a record";

// Guards: lost-rack
TEST(CommitSearch, HoldsWithTwoEventsAndTwoRecords) {
  for (Bounds bounds : {kReplicasChange, kRacksChange, kRegionsChange, kOneMoves, kBothMove}) {
    bounds.events = 2;
    bounds.records = 2;
    expect_safe(bounds);
  }
}

TEST(CommitSearch, FailsIfEligibleLeadersIgnoreRacks) {
  EXPECT_EQ(violation_with(PlantedBug::kEligibleByCountAlone, kRegionsChange), kTooFewRacks);
}

TEST(CommitSearch, FailsIfAChangedMinimumKeepsEligibleLeaders) {
  EXPECT_EQ(violation_with(PlantedBug::kEligibleKept, kRegionsChange), kLacksRecord);
}

TEST(CommitSearch, FailsIfARaisedMinimumKeepsTheEpoch) {
  EXPECT_EQ(violation_with(PlantedBug::kMinimumKeepsEpochs, kRacksChange), kLacksRecord);
  EXPECT_EQ(violation_with(PlantedBug::kMinimumKeepsEpochs, kReplicasChange), kLacksRecord);
}

TEST(CommitSearch, FailsIfAMoveEndsInOneRack) {
  EXPECT_EQ(violation_with(PlantedBug::kMoveEndsInOneRack, kOneMoves), kTooFewRacks);
}

TEST(CommitSearch, FailsIfACancelLeavesOneRack) {
  EXPECT_EQ(violation_with(PlantedBug::kCancelLeavesOneRack, kCancelled), kTooFewRacks);
}

TEST(DISABLED_DeepCommitSearch, HoldsWithThreeEvents) {
  for (const Bounds& bounds :
       {kReplicasChange, kRacksChange, kRegionsChange, kOneMoves, kBothMove}) {
    expect_safe(bounds);
  }
}

}  // namespace
}  // namespace moldau::sim::commits
