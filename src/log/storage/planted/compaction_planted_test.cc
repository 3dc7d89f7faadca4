// Bugs planted in compaction, each found by a world of the first hundred seeds; without them the
// same world keeps its promises. As sim/planted, with the world of compaction_test.cc.
#include <cstdio>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/planted.h"
#include "storage/internal/cleaner/compaction_world_test.h"

namespace moldau {
namespace {

using base::PlantedBug;

PlantedBug present_bug = PlantedBug::kNone;

}  // namespace

bool base::planted(PlantedBug bug) { return bug == present_bug; }

namespace storage {
namespace {

constexpr std::uint64_t kSeeds = 100;

std::string problem_of(std::uint64_t seed, PlantedBug bug) {
  present_bug = bug;
  testing::CompactionWorld world(seed);
  world.run();
  present_bug = PlantedBug::kNone;
  return world.problem();
}

struct PlantedInCompaction : ::testing::TestWithParam<PlantedBug> {};

TEST_P(PlantedInCompaction, AreFound) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const std::string problem = problem_of(seed, GetParam());
    if (problem.empty()) continue;
    std::printf("found by seed %llu: %s\n", static_cast<unsigned long long>(seed), problem.c_str());
    EXPECT_EQ(problem_of(seed, PlantedBug::kNone), "") << "it fails without the bug too";
    return;
  }
  FAIL() << "no world of " << kSeeds << " seeds noticed";
}

INSTANTIATE_TEST_SUITE_P(Each, PlantedInCompaction,
                         ::testing::Values(PlantedBug::kTombstonesGoAtOnce,
                                           PlantedBug::kCleanedNotSynced));

}  // namespace
}  // namespace storage
}  // namespace moldau
