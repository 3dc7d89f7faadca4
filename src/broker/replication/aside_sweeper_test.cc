#include "replication/aside_sweeper.h"

#include <gtest/gtest.h>

#include "record/placeholder.h"

namespace moldau::broker {
namespace {

class FateOfABatch : public ::testing::Test {
 protected:
  const record::BatchHeader own_{.base_offset = base::Offset(10),
                                 .partition_leader_epoch = base::LeaderEpoch(3),
                                 .crc = 1,
                                 .last_offset_delta = 1,
                                 .record_count = 2};
  record::BatchHeader theirs_ = own_;
  HoleResponse other_{.ready = true,
                      .whole = true,
                      .epoch_end = {.epoch = base::LeaderEpoch(3), .end_offset = base::Offset(12)},
                      .compacted_upto = base::Offset(20)};
};

// Guards: set-aside
TEST_F(FateOfABatch, AnotherWriteOrAPlaceholderAtItsOffsetsIsNoCopy) {
  EXPECT_EQ(fate_of(own_, &theirs_, other_), BatchFate::kHeld);
  theirs_.crc = 2;
  EXPECT_EQ(fate_of(own_, &theirs_, other_), BatchFate::kLacking);
  theirs_.record_count = 1;
  EXPECT_EQ(fate_of(own_, &theirs_, other_), BatchFate::kCompacted);
  theirs_.attributes.bits = record::BatchAttributes::kControlBit;
  ASSERT_TRUE(record::is_placeholder(theirs_));
  EXPECT_EQ(fate_of(own_, &theirs_, other_), BatchFate::kLacking);
}

// Guards: set-aside
TEST_F(FateOfABatch, OnlyAWholeLogOfTheSameHistoryMayExplainAGap) {
  EXPECT_EQ(fate_of(own_, nullptr, other_), BatchFate::kAbsent);
  std::vector<HoleResponse> others(4, other_);
  others[0].whole = false;
  others[1].epoch_end.epoch = base::LeaderEpoch(2);
  others[2].epoch_end.end_offset = base::Offset(11);
  others[3].compacted_upto = base::Offset(10);
  for (const auto& other : others) EXPECT_EQ(fate_of(own_, nullptr, other), BatchFate::kLacking);
}

TEST_F(FateOfABatch, MissingFilesAreNoDeletion) {
  other_.log_start = base::Offset(12);
  EXPECT_EQ(fate_of(own_, nullptr, hole_response_in({hole_tag(other_)}).value()),
            BatchFate::kDeleted);
  other_.whole = false;
  EXPECT_EQ(fate_of(own_, nullptr, hole_response_in({hole_tag(other_)}).value()),
            BatchFate::kLacking);
}

}  // namespace
}  // namespace moldau::broker
