// A log that the same process opens again.
#include <optional>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

Result<Log*> try_to_open(World& world) {
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100))};
  DataDirectory& directory = **world.storage->place(spec, {.assigned = world.assigned});
  return world.run(0, world.storage->store(0).open(directory, spec, nullptr));
}

// Regression: the second opening found nothing to cut any more and took the log for one that the
// journal has to its end. The names of the segments that the first one had removed were never
// synced, and a power loss brought them back behind what had been appended since.
TEST(Reopen, MakesDurableWhatTheFailedOpeningHasCut) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
    fill(world, *log, 5);
    ASSERT_GT(world.storage->store(0).stats().journaled_bytes, 0U);
    // These go to the log's own files alone.
    const std::string torn_file = "t-0/00000000000000000000.log";
    const std::size_t torn_at = log->size_bytes();
    for (const bool second_segment : {false, true}) {
      if (second_segment) ASSERT_TRUE(log->roll().has_value());
      ASSERT_TRUE(world.append(*log, {.value_bytes = 200'000}, LeaderEpoch(1)).has_value());
      ASSERT_TRUE(world.durable(*log).has_value());
    }
    world.crash(sim::CrashKind::kProcess);
    turn_bits(world, torn_file, torn_at + record::kBatchHeaderBytes);
    world.start();
    world.node->disk_options().capacity_bytes = 0;  // There is no room for the leader epochs.
    const auto failed = try_to_open(world);
    ASSERT_FALSE(failed.has_value());
    ASSERT_FALSE(failed.error().offline) << failed.error().message;
    world.node->disk_options().capacity_bytes.reset();
    // Too many open files would have left none, and then nothing tells that names have changed.
    ASSERT_TRUE(world.run(0, world.node->disk().remove("/data/t-0/leader-epoch-checkpoint.tmp"))
                    .has_value());
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    ASSERT_EQ(log->end_offset(), Offset(5));
    fill(world, *log, 1, LeaderEpoch(2));
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), Offset(6));
  }
}

rt::Task<> remove_all(rt::Disk* disk, std::vector<std::string> paths) {
  for (const std::string& path : paths) std::ignore = co_await disk->remove(path);
}

TEST(Reopen, ALogLoadsWhileItsRetiredFilesGo) {
  World world(5);
  world.start();
  fill(world, *world.open("t"), 3);
  ASSERT_TRUE(world.stop().has_value());
  world.start();
  std::vector<std::string> retired;
  for (int base = 999; base >= 900; --base) {
    retired.push_back("/data/t-0/00000000000000000" + std::to_string(base) + ".log.deleted");
    world.run(0, rt::write_file_atomically(world.node->disk(), retired.back(), {})).value();
  }
  rt::Scope deletions(world.node->loop(0));
  deletions.spawn(remove_all(&world.node->disk(), retired));
  const Log* log = world.open("t");
  world.run(0, deletions.join());
  ASSERT_NE(log, nullptr);
  EXPECT_EQ(log->failure(), nullptr);
  EXPECT_EQ(log->end_offset(), Offset(3));
}

}  // namespace
}  // namespace moldau::storage
