// Damage in the metadata log of a node that was down. Nobody may go on without what the cluster has
// decided: the log is not opened, and stays as it is.
#include <gtest/gtest.h>

#include "record/batch.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::string_view kMetadataSegment = "__cluster_metadata-0/00000000000000000000.log";
constexpr std::int64_t kDecided = 10;

Result<Log*> open_decisions(World& world) {
  auto log = world.run(0, world.storage->open_metadata_log({}, nullptr));
  if (!log) return log;
  const auto ready = world.run(0, (*log)->prepare());
  if (!ready) return std::unexpected(ready.error());
  return log;
}

// One epoch, and its high watermark is noted.
void decide(World& world) {
  world.start();
  Log* log = open_decisions(world).value();
  for (std::int64_t i = 0; i < kDecided; ++i) {
    ASSERT_TRUE(world.append(*log, {}, LeaderEpoch(1)).has_value());
    ASSERT_TRUE(world.durable(*log).has_value());
  }
  log->set_high_watermark(log->end_offset());
  world.simulation.run_for(6s);
}

void write_segment(World& world, const std::string& bytes) {
  const std::string path = std::string(kPath) + "/" + std::string(kMetadataSegment);
  ASSERT_TRUE(world
                  .run(0, rt::write_file_atomically(world.node->disk(), path,
                                                    base::SharedBytes::copy_of(bytes)))
                  .has_value());
}

// Regression: after a crash it was taken for the end that the crash had left, and all topics that
// had been made since the start before it were gone.
TEST(MetadataDamage, IsNotTakenForATornWrite) {
  for (const bool clean : {false, true}) {
    for (const std::string_view how :
         {"a bit", "an offset", "an epoch", "inside a batch", "between batches", "all"}) {
      SCOPED_TRACE(::testing::Message() << how << (clean ? " after a stop" : " after a crash"));
      World world(1);
      decide(world);
      if (clean) ASSERT_TRUE(world.stop().has_value());
      world.crash(sim::CrashKind::kProcess);
      const std::string before = world.file(std::string(kMetadataSegment));
      const std::size_t batch = **record::peek_batch_size(base::as_bytes(before));
      std::string bytes = before;
      if (how == "a bit") bytes[5 * batch + 30] ^= '\1';
      if (how == "an offset") bytes[5 * batch + 2] ^= '\1';  // The checksum is of what follows.
      if (how == "an epoch") bytes[5 * batch + 13] ^= '\1';
      if (how == "inside a batch") bytes.resize(5 * batch + 30);
      if (how == "between batches") bytes.resize(5 * batch);
      if (how == "all") bytes.clear();
      write_segment(world, bytes);
      world.start();
      const auto refused = open_decisions(world);
      ASSERT_FALSE(refused.has_value());
      EXPECT_TRUE(refused.error().message.contains(kMetadataSegment)) << refused.error().message;
      EXPECT_TRUE(refused.error().message.contains("restore")) << refused.error().message;
      EXPECT_EQ(world.file(std::string(kMetadataSegment)), bytes) << "it was changed";
      world.crash(sim::CrashKind::kProcess);
      write_segment(world, before);
      world.start();
      EXPECT_EQ(open_decisions(world).value()->end_offset(), Offset(kDecided));
    }
  }
}

// Regression: producer snapshots beyond its end were removed before the start was refused.
TEST(MetadataDamage, LeavesTheOtherFilesOfALogThatIsTooShort) {
  World world(1, {.store = {.checkpoint_bytes = 1}});
  decide(world);
  world.crash(sim::CrashKind::kProcess);
  const std::string bytes = world.file(std::string(kMetadataSegment));
  write_segment(world, bytes.substr(0, bytes.size() / 2));
  const auto before = world.list(std::string(kMetadataLogName));
  world.start();
  ASSERT_FALSE(open_decisions(world).has_value());
  EXPECT_EQ(world.list(std::string(kMetadataLogName)), before);
}

// Regression (seeds 900086 and 912422 of the scenario damage): the log looked older than its
// snapshot and was dropped, so that a block of producer ids was given out again.
TEST(MetadataDamage, OfItsLeaderEpochsIsMendedFromTheBatches) {
  const std::string name = "__cluster_metadata-0/leader-epoch-checkpoint";
  for (const std::string_view entries : {"1 0\n0 10", "1 0\n6 10", "3 0\n2 10", "0 0\n2 10",
                                         "1 0\n2 00", "1 0\n2 11", "1 4\n2 10"}) {
    SCOPED_TRACE(entries);
    World world(1);
    decide(world);
    world.crash(sim::CrashKind::kProcess);
    world.start();
    fill(world, *open_decisions(world).value(), 5, LeaderEpoch(2));
    ASSERT_TRUE(world.stop().has_value());
    const std::string right = world.file(name);
    ASSERT_EQ(right, "0\n2\n1 0\n2 10\n");
    const auto wrong = base::SharedBytes::copy_of("0\n2\n" + std::string(entries) + "\n");
    world.run(0, rt::write_file_atomically(world.node->disk(), "/data/" + name, wrong)).value();
    world.start();
    EXPECT_EQ(open_decisions(world).value()->latest_epoch(), LeaderEpoch(2));
    ASSERT_TRUE(world.stop().has_value());
    EXPECT_EQ(world.file(name), right);
  }
}

}  // namespace
}  // namespace moldau::storage
