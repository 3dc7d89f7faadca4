// What many worlds come to, and what is told of one.
#include "sim/scenario/seeds.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

TEST(Seeds, ALongRunFailsWithoutAMark) {
  SeedsReport report;
  WorldReport world;
  for (const std::string_view mark : report.scenario->required_marks.subspan(1)) {
    world.marks.emplace(mark, 2);
  }
  for (std::uint64_t i = 1; i < report.scenario->seeds_for_marks; ++i) report.add(world);
  EXPECT_TRUE(report.ok());
  EXPECT_EQ(report.missing_marks().size(), 1U);
  report.add(world);
  EXPECT_FALSE(report.ok());
  world.marks = {{std::string(report.scenario->required_marks.front()), 1}};
  report.add(world);
  EXPECT_TRUE(report.ok());
  world.problems.emplace_back("a record is lost");
  report.add(world);
  EXPECT_FALSE(report.ok());
}

TEST(Seeds, LaterSeedsNeedMoreWorldsThanThoseThatTakeTheEpisodesInTurn) {
  const Scenario* tier = find_scenario("tier");
  const auto passes_without_marks = [tier](std::uint64_t first, std::uint64_t count) {
    SeedsReport report{.scenario = tier};
    for (std::uint64_t seed = first; seed < first + count; ++seed) report.add({.seed = seed});
    return report.ok();
  };
  EXPECT_FALSE(passes_without_marks(1, tier->seeds_for_marks));
  EXPECT_FALSE(passes_without_marks(1, tier->seeds_for_marks + 1));
  EXPECT_TRUE(passes_without_marks(2, tier->later_seeds_for_marks - 1));
  EXPECT_FALSE(passes_without_marks(2, tier->later_seeds_for_marks));
}

TEST(Seeds, AFailureTellsHowToSeeItAgain) {
  const Scenario& scenario = *find_scenario("groups");
  WorldReport world{.seed = 7};
  EXPECT_FALSE(to_text(scenario, world).contains("moldau sim"));
  world.problems.emplace_back("a record is lost");
  const std::string text = to_text(scenario, world);
  EXPECT_TRUE(text.starts_with("seed 7 of groups: ")) << text;
  EXPECT_TRUE(text.contains("FAILED\n  a record is lost\n")) << text;
  EXPECT_TRUE(text.ends_with("moldau sim --scenario groups --seeds 7 --trace")) << text;
  world.nodes = 3;
  EXPECT_TRUE(to_text(scenario, world).starts_with("seed 7 of groups on 3 nodes: "));
  EXPECT_TRUE(to_text(scenario, world).ends_with("groups --nodes 3 --seeds 7 --trace"));
  world.with = "tier,queue";
  EXPECT_TRUE(to_text(*find_scenario("swarm"), world)
                  .ends_with("swarm --with tier,queue --nodes 3 --seeds 7 --trace"));
}

}  // namespace
}  // namespace moldau::sim
