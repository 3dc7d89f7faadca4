// Whoever holds a segment sees when its log has dropped it, and no two segments share a file.
#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/log/log_files.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {

struct LogTestPeer {
  static internal::LogState& state(Log& log) { return *log.state_; }
};

namespace testing {
namespace {

class DroppedSegment : public ::testing::Test {
 protected:
  DroppedSegment() {
    world_.options().store.tail_cache_bytes_max = 0;
    open();
    fill(world_, *log_, 50);
    reopen();
  }
  void open() {
    world_.start();
    log_ = world_.open("t", 0, {.segment_bytes = 1'000});
  }
  void reopen() {
    EXPECT_TRUE(world_.stop());
    open();
  }
  internal::LogState& state() { return LogTestPeer::state(*log_); }
  // As a reader does that has met damage there.
  void repair(const internal::SegmentRef& segment) {
    state().damaged = segment;
    internal::Mending mending(state());
    EXPECT_TRUE(world_.run(0, mending.helps(ErrorCode::kCorruptMessage)));
  }

  World world_{1};
  Log* log_ = nullptr;
};

TEST_F(DroppedSegment, IsNeitherOpenedNorRepairedAfterAReload) {
  const std::vector<internal::SegmentRef> held = state().segments;
  ASSERT_GT(held.size(), 2U);
  const std::uint64_t replacements = state().replacements;
  state().unload();
  ASSERT_TRUE(world_.run(0, log_->prepare()));
  EXPECT_NE(state().replacements, replacements);
  for (const internal::SegmentRef& segment : held) {
    EXPECT_TRUE(segment->deleted);
    EXPECT_FALSE(world_.run(0, internal::open_segment(state(), segment)));
    repair(segment);
    EXPECT_EQ(segment->file, nullptr);
  }
  expect_dense(world_, *log_, Offset(0), Offset(50));
}

TEST_F(DroppedSegment, ARepairDoesNotRollASegmentThatATruncationHasEmptied) {
  const internal::SegmentRef active = state().segments.back();
  const std::size_t count = state().segments.size();
  ASSERT_TRUE(world_.run(0, log_->truncate_to(active->base_offset)).value());
  repair(active);
  EXPECT_EQ(state().segments.size(), count);
  EXPECT_EQ(state().segments.back(), active);
  fill(world_, *log_, 30);
  const Offset end = log_->end_offset();
  expect_dense(world_, *log_, Offset(0), end);
}

}  // namespace
}  // namespace testing
}  // namespace moldau::storage
