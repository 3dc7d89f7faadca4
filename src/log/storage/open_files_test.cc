// Open files of segments: no more than the limit, and none for logs that nobody uses.
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

// Ten logs of one loop with a record each.
struct TenLogs {
  explicit TenLogs(LogStoreOptions store) : world(1, {.store = store}, 1) {
    world.start();
    world.simulation.run_for(2s);  // The journal gets ready.
    other_files = world.node->open_files();
    for (int i = 0; i < 10; ++i) {
      logs.push_back(world.open("t", i));
      fill(world, *logs.back(), 1);
    }
  }
  // As the machine counts them.
  std::size_t open_after(base::Duration time) {
    world.simulation.run_for(time);
    return world.node->open_files() - other_files;
  }
  void expect_usable() {
    for (Log* log : logs) {
      fill(world, *log, 1);
      expect_dense(world, *log, Offset(0), Offset(2));
    }
  }

  World world;
  std::size_t other_files = 0;
  std::vector<Log*> logs;
};

TEST(OpenFiles, StayWithinTheirLimit) {
  TenLogs ten({.tail_cache_bytes_max = 0, .open_files_max = 2});
  EXPECT_EQ(ten.open_after(1s), 2U);
  ten.expect_usable();
  EXPECT_EQ(ten.open_after(1s), 2U);
}

// Regression: a round waited until all of them were open at one time, for ever.
TEST(OpenFiles, MayBeFewerThanTheSegmentsThatWaitToBeWritten) {
  World world(1, {.store = {.open_files_max = 2}});
  world.start();
  Log* log = world.open("t", 0, {.segment_bytes = 1'000});
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(world.append(*log, {.value_bytes = 600}).has_value());
  world.simulation.run_for(2s);
  ASSERT_EQ(log->durable_end(), Offset(10));
  world.crash(sim::CrashKind::kPower);
  world.start();
  expect_dense(world, *world.open("t"), Offset(0), Offset(10));
}

TEST(OpenFiles, AreClosedWhenTheirLogsAreIdle) {
  TenLogs ten({.tail_cache_bytes_max = 0});
  EXPECT_EQ(ten.open_after(1s), 10U);
  EXPECT_EQ(ten.open_after(200s), 0U);
  ten.expect_usable();
}

// The kernel forgets a failed write-back once nobody has the file open, and the next sync succeeds.
TEST(OpenFiles, AreSyncedBeforeTheyAreClosed) {
  for (const std::size_t files_max : {2U, 100U}) {
    TenLogs ten({.open_files_max = files_max});
    ASSERT_GT(ten.world.storage->store(0).stats().journaled_bytes, 0U);
    ten.world.node->disk_faults().odd_path = "/t-9/00000000000000000000.log";
    ten.world.node->disk_faults().odd_sync_fails = true;
    if (files_max == 2) {
      for (const std::size_t other : {0U, 1U}) {
        ASSERT_TRUE(ten.world.append(*ten.logs[other], {}).has_value());
      }
    }
    ten.world.simulation.run_for(files_max == 2 ? 1s : 200s);
    EXPECT_NE(ten.world.storage->directories()[0]->outage().cause(), nullptr) << files_max;
  }
}

TEST(OpenFiles, OfAReplayStayOpenOrAreSynced) {
  World world(1, {.store = {.open_files_max = 100}}, 1);
  world.start();
  world.simulation.run_for(2s);  // The journal gets ready.
  const std::size_t other_files = world.node->open_files();
  for (int i = 0; i < 10; ++i) fill(world, *world.open("t", i), 1);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  EXPECT_GE(world.node->open_files(), other_files + 10);

  world.crash(sim::CrashKind::kProcess);
  world.options().store.open_files_max = 0;
  world.node->disk_faults().odd_path = "/t-9/00000000000000000000.log";
  world.node->disk_faults().odd_sync_fails = true;
  world.storage = world.run(0, Storage::open(world.node->loops(), world.options())).value();
  const auto recovered = world.run(0, world.storage->recover({.quorum_epoch = world.quorum_epoch}));
  ASSERT_FALSE(recovered.has_value());
  EXPECT_NE(recovered.error().message.find("cannot sync /data/t-9/"), std::string::npos);
}

TEST(OpenFiles, OfTheReplaysOfAllDirectoriesShareOneLimit) {
  World world(1, {.store = {.open_files_max = 8}}, 1);
  for (const std::uint64_t number : {8U, 9U, 10U}) {
    const std::string path = "/disk" + std::to_string(number);
    world.options().log_dirs.push_back(path);
    const auto formatted = world.run(
        0, format_directory(world.node->disk(), {.path = path,
                                                 .cluster_id = std::string(kClusterId),
                                                 .node_id = base::BrokerId(1),
                                                 .directory_id = base::DirectoryId(uuid(number))}));
    ASSERT_TRUE(formatted.has_value());
  }
  world.start();
  world.simulation.run_for(2s);  // The journals get ready.
  const std::size_t other_files = world.node->open_files();
  for (int i = 0; i < 40; ++i) fill(world, *world.open("t", i), 1);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  EXPECT_LE(world.node->open_files(), other_files + 8);
}

TEST(OpenFiles, FollowTheLimitOfTheProcess) {
  constexpr int kLogs = 200;
  constexpr std::size_t kLimit = 64;
  World world(1, {.store = within_file_limit(kLimit, 1)}, 1);
  world.node->disk_faults().open_files_max = kLimit / 2;
  world.start();
  world.simulation.run_for(2s);  // The journal gets ready.
  for (int round = 1; round <= 2; ++round) {
    std::vector<Log*> logs;
    for (int i = 0; i < kLogs; ++i) logs.push_back(world.open("t", i));
    for (Log* log : logs) ASSERT_TRUE(world.append(*log, {}).has_value());
    for (Log* log : logs) ASSERT_TRUE(world.durable(*log).has_value());
    ASSERT_EQ(logs.back()->end_offset(), Offset(round));
    if (round == 2) break;
    world.crash(sim::CrashKind::kPower);
    world.start();
    world.simulation.run_for(5s);  // The journal lets go of what it has replayed.
  }
  EXPECT_TRUE(world.stop().has_value());
}

// Regression: the partition took no records until a restart.
TEST(OpenFiles, RunningOutOfThemPasses) {
  TenLogs ten({});
  World& world = ten.world;
  world.node->disk_faults().open_files_max = world.node->open_files();
  Log* log = world.open("t", 10);
  ASSERT_TRUE(world.append(*log, {}).has_value());
  ASSERT_FALSE(world.durable(*log).has_value());
  world.simulation.run_for(2s);
  fill(world, *log, 2);
  expect_dense(world, *log, Offset(0), Offset(2));
}

}  // namespace
}  // namespace moldau::storage
