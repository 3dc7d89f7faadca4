// Partitions whose directory is gone, or is there only as the copy of a move; and directories that
// are nobody's.
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/two_directories_test.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::string_view kFutureSuffix = ".abababababababababababababababab-future";

void remove_directory(World& world, const std::string& path) {
  ASSERT_TRUE(world.run(0, world.node->disk().remove_tree(path)).has_value());
  ASSERT_TRUE(world.run(0, world.node->disk().sync_directory(rt::parent_of(path))).has_value());
}

// The next record gets offset 100, and both outlive a power loss.
void expect_goes_on_at_100(World& world) {
  Log* log = world.open("t");
  ASSERT_NE(log, nullptr);
  ASSERT_EQ(log->end_offset(), Offset(100));
  EXPECT_EQ(world.storage->store(0).stats().lost_offsets, 100U);
  fill(world, *log, 1);
  world.crash(sim::CrashKind::kPower);
  world.start();
  log = world.open("t");
  ASSERT_NE(log, nullptr);
  EXPECT_EQ(log->end_offset(), Offset(101));
  EXPECT_EQ(world.read_all(*log).at(Offset(100)), "0:100");
}

TEST(MissingDirectory, IsReportedAndItsOffsetsStayTaken) {
  for (const bool clean : {true, false}) {
    SCOPED_TRACE(clean);
    World world(1);
    world.start();
    fill(world, *world.open("t"), 100);
    ASSERT_TRUE(world.stop().has_value());
    if (!clean) {
      world.start();
      world.crash(sim::CrashKind::kPower);
    }
    remove_directory(world, "/data/t-0");
    // A start that does not get as far as opening it forgets nothing.
    world.start();
    world.simulation.run_for(70s);
    world.crash(sim::CrashKind::kPower);
    world.start();
    expect_goes_on_at_100(world);
  }
}

TEST(MissingDirectory, StopsItsLogWhileTheNodeRuns) {
  for (const bool at_stop : {true, false}) {
    SCOPED_TRACE(at_stop);
    World world(1, {.store = {.in_place_bytes = 0}});
    world.start();
    Log* log = world.open("t");
    fill(world, *log, 50);
    remove_directory(world, "/data/t-0");
    fill(world, *log, 50);
    log->set_high_watermark(Offset(100));
    if (!at_stop) {
      world.simulation.run_for(6s);
      EXPECT_FALSE(world.append(*log, {}).has_value());
      EXPECT_EQ(world.storage->store(0).stats().lost_offsets, 100U);
    }
    EXPECT_FALSE(world.stop().has_value());
    world.start();
    expect_goes_on_at_100(world);
  }
}

// The checkpoints say that t-0 ends at offset 100.
void start_without_directory(World& world) {
  world.start();
  fill(world, *world.open("t"), 100);
  ASSERT_TRUE(world.stop().has_value());
  remove_directory(world, "/data/t-0");
  world.start();
}

// The loop of a partition follows from its topic's id.
TEST(MissingDirectory, IsForgottenWhenTheNextTopicOfItsNameHasAnotherLoop) {
  World world(1);
  ASSERT_NO_FATAL_FAILURE(start_without_directory(world));
  ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*world.open("t"))).has_value());
  const LogSpec next{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(101)),
                     .options = {}};
  const auto log =
      world.run(1, world.storage->store(1).open(*world.storage->directories()[0], next, nullptr));
  ASSERT_TRUE(log.has_value()) << log.error().message;
  EXPECT_EQ((*log)->end_offset(), Offset(0));
}

TEST(MissingDirectory, OfADeletedTopicLeavesNothingToTheNextOfItsName) {
  World world(1);
  ASSERT_NO_FATAL_FAILURE(start_without_directory(world));
  const Stray stray{.partition = {base::TopicName("t"), base::PartitionIndex(0)}};
  ASSERT_TRUE(
      world.run(0, world.storage->store(0).clear_strays(*world.storage->directories()[0], {stray}))
          .has_value());
  EXPECT_EQ(world.checkpoint("recovery-point-offset-checkpoint"), "");
  EXPECT_EQ(world.open("t", 0, {}, 101)->end_offset(), Offset(0));
}

TEST(MissingDirectory, ThatLiesInAnotherDataDirectoryIsServedThere) {
  TwoDirectories two(1);
  World& world = two.world;
  ASSERT_TRUE(world.stop().has_value());
  ASSERT_TRUE(world.run(0, world.node->disk().rename("/data/a-0", "/more/a-0")).has_value());
  two.start();
  expect_dense(world, *two.a, Offset(0), Offset(5));
  EXPECT_EQ(world.checkpoint("recovery-point-offset-checkpoint"), "c 0 5\n");
}

TEST(AbandonedFuture, ThatIsTheOnlyCopyBecomesTheLog) {
  for (const std::string directory : {"/data", "/more"}) {
    SCOPED_TRACE(directory);
    TwoDirectories two(1);
    World& world = two.world;
    ASSERT_TRUE(world.stop().has_value());
    const std::string future = directory + "/a-0" + std::string(kFutureSuffix);
    ASSERT_TRUE(world.run(0, world.node->disk().rename("/data/a-0", future)).has_value());
    two.start();
    EXPECT_EQ(two.a->path(), directory + "/a-0");
    fill(world, *two.a, 1);
    world.simulation.run_for(70s);
    two.restart(sim::CrashKind::kPower);
    expect_dense(world, *two.a, Offset(0), Offset(6));
  }
}

TEST(OtherDirectories, OfTheFileSystemAreLeftAlone) {
  World world(1);
  for (const char* path : {"/data/lost+found", "/data/.snapshot", "/data/.zfs"}) {
    ASSERT_TRUE(world.run(0, world.node->disk().make_directories(path)).has_value());
  }
  world.start();
  fill(world, *world.open(".hidden"), 3);
  ASSERT_TRUE(world.stop().has_value());
  world.start();
  EXPECT_EQ(world.storage->directories()[0]->partitions().size(), 1U);
  expect_dense(world, *world.open(".hidden"), Offset(0), Offset(3));
}

// 390,000 producers make a snapshot of this size. That this one is damaged shows that it was read.
TEST(LargeFile, OfProducersIsRead) {
  World world(1);
  world.start();
  fill(world, *world.open("t"), 3);
  ASSERT_TRUE(world.stop().has_value());
  const auto file = world.run(0, world.node->disk().open("/data/t-0/00000000000000000003.snapshot",
                                                         rt::OpenMode::kReadWrite));
  ASSERT_TRUE(file.has_value());
  ASSERT_TRUE(
      world.run(0, world.node->disk().truncate(*file, rt::kSmallFileBytesMax + 1)).has_value());
  world.start();
  expect_dense(world, *world.open("t"), Offset(0), Offset(3));
}

}  // namespace
}  // namespace moldau::storage
