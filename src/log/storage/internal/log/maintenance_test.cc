#include <set>
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/file_names.h"
#include "storage/internal/world_test.h"

namespace moldau::storage::testing {
namespace {

// Each batch is enough for a checkpoint, and the disk takes no time to speak of.
class LogCheckpoints : public ::testing::Test {
 protected:
  explicit LogCheckpoints(std::uint64_t checkpoint_bytes = 1'000) {
    world_.options().store.checkpoint_bytes = checkpoint_bytes;
    world_.node->disk_options().sync = world_.node->disk_options().write;
    world_.start();
    world_.simulation.run_for(2'050ms);
    log_ = world_.open("t");
  }

  // The offsets of all producer snapshots that there were meanwhile.
  std::set<std::int64_t> append(int batches, base::Duration each, std::size_t value_bytes = 1'000) {
    std::set<std::int64_t> offsets;
    for (int i = 0; i < batches; ++i) {
      EXPECT_TRUE(world_.append(*log_, {.value_bytes = value_bytes}).has_value());
      world_.simulation.run_for(each);
      offsets.merge(snapshots());
    }
    return offsets;
  }
  std::set<std::int64_t> snapshots() {
    std::set<std::int64_t> offsets;
    for (const std::string& name : world_.list("t-0")) {
      const auto offset = internal::offset_of_file(name, internal::kProducerSnapshotSuffix);
      if (offset.has_value()) offsets.insert(offset->value());
    }
    return offsets;
  }

  World world_{1};
  Log* log_ = nullptr;
};

TEST_F(LogCheckpoints, ASlowLogHasEachAtOnce) {
  for (int end = 1; end <= 3; ++end) {
    EXPECT_TRUE(append(1, 100ms).contains(end));
    world_.simulation.run_for(900ms);
  }
}

TEST_F(LogCheckpoints, AFastLogHasFewer) {
  EXPECT_EQ(append(18, 20ms), (std::set<std::int64_t>{1, 9, 17}));
}

TEST_F(LogCheckpoints, OneThatWasPutOffComesWithoutAnotherAppend) {
  EXPECT_FALSE(append(3, 20ms).contains(3));
  world_.simulation.run_for(500ms);
  EXPECT_TRUE(snapshots().contains(3));
}

class LogCheckpointsBySize : public LogCheckpoints {
 protected:
  LogCheckpointsBySize() : LogCheckpoints(16'000) {}
};

TEST_F(LogCheckpointsBySize, BatchesThatAStartReadsCountInFull) {
  EXPECT_EQ(append(6, 1s, 8'000), (std::set<std::int64_t>{2, 4, 6}));
}

TEST_F(LogCheckpointsBySize, BatchesThatAStartSkipsCountAQuarter) {
  EXPECT_EQ(append(9, 1s, 16'000), (std::set<std::int64_t>{4, 8}));
}

}  // namespace
}  // namespace moldau::storage::testing
