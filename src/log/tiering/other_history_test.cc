// A leader that begins from the store keeps the records that the store does not have.
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

bool has_set_aside(Replica& replica, Offset offset) {
  const auto files = replica.run(replica.loop().disk().list("/data")).value();
  return std::ranges::any_of(files, [offset](const rt::DirectoryEntry& file) {
    const auto records = storage::parse_dropped_file_name(file.name);
    return records && records->first <= offset && offset <= records->last;
  });
}

TEST(TieredLog, ClaimsNoManifestInAnEraThatItsBrokerHasNotCompared) {
  World world;
  Replica replica(world);
  replica.fill(3);
  ASSERT_TRUE(replica.sync());
  const tier::Manifest before = world.manifest();
  Facts facts = replica.facts();
  facts.epoch = LeaderEpoch(1'000'000);
  facts.era_epoch = facts.epoch;
  EXPECT_EQ(replica.run(replica.tiered().visit(facts)), TieredLog::Outcome::kFailed);
  EXPECT_EQ(world.manifest(), before);
}

// Guards: set-aside
TEST(TieredLog, SetsATailOfAnotherHistoryAsideBeforeItBeginsFromTheStore) {
  World world;
  Replica first(world);
  Replica second(world);
  Values written;
  first.fill(23, &written);
  second.follow(first, Offset(23));
  second.fill(2);
  first.epoch = LeaderEpoch(1);
  first.fill(30, &written);
  ASSERT_TRUE(first.sync());
  second.last_hope = true;  // A sole replica would keep its own history.
  second.epoch = LeaderEpoch(2);
  ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
  EXPECT_EQ(second.read_all(), written);
  EXPECT_TRUE(has_set_aside(second, Offset(23)));
  EXPECT_FALSE(has_set_aside(second, Offset(22)));
}

// Guards: set-aside
TEST(TieredLog, SetsATailAsideWhoseEpochTheStoreHasToo) {
  enum class Case : std::uint8_t { kUnclean, kExpired, kCompacted };
  for (const Case which : {Case::kUnclean, Case::kExpired, Case::kCompacted}) {
    World world;
    world.config.cleanup_compact = which == Case::kCompacted;
    Replica first(world);
    Replica second(world);
    first.fill(23);
    second.follow(first, Offset(23));
    second.append({.key = "own", .value = "only here"});
    first.fill(30);
    if (which == Case::kExpired) ASSERT_TRUE(first.run(first.log().delete_records_to(Offset(40))));
    world.simulation.run_for(2min);
    ASSERT_TRUE(first.sync());
    second.restart(true);
    second.last_hope = which == Case::kUnclean;
    second.epoch = LeaderEpoch(1);
    ASSERT_TRUE(second.run(second.tiered().catch_up(second.facts(), Look::kMust)));
    EXPECT_EQ(second.read_all().value(), first.read_all().value());
    EXPECT_TRUE(has_set_aside(second, Offset(23))) << static_cast<int>(which);
  }
}

// Guards: set-aside
TEST(TieredLog, TakesAnotherHistoryNotForWhatItHasCompactedAway) {
  World world;
  world.config.cleanup_compact = true;
  Replica first(world);
  Replica second(world);
  first.fill(3);
  second.follow(first, Offset(3));
  first.append({.key = "own", .value = "only in the store"});
  ASSERT_TRUE(first.sync());
  second.epoch = LeaderEpoch(1);
  second.fill(40);
  world.simulation.run_for(2min);
  ASSERT_GT(second.log().cleaned_upto(), Offset(4));
  ASSERT_TRUE(second.sync());
  ASSERT_EQ(world.rescued().size(), 1U);
  EXPECT_EQ(world.rescued().front().start, Offset(3));
}

}  // namespace
}  // namespace moldau::tiering::testing
