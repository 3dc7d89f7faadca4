// A leader that begins from the store keeps the records that the store does not have.
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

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
  const auto files = second.run(second.loop().disk().list("/data")).value();
  EXPECT_TRUE(std::ranges::any_of(files, [](const rt::DirectoryEntry& file) {
    const auto records = storage::parse_dropped_file_name(file.name);
    return records && records->first == Offset(23);
  }));
}

}  // namespace
}  // namespace moldau::tiering::testing
