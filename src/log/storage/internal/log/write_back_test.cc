#include "storage/internal/log/write_back.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::storage::internal {
namespace {

struct WrittenBack {
  std::size_t most_pieces = 0;  // in one round
  std::uint64_t smallest_piece = UINT64_MAX;
  std::uint64_t most_waiting = 0;  // bytes of one log
};

// Each round brings each log the same, and in the same order.
WrittenBack fill_evenly(std::size_t logs, std::size_t bytes) {
  std::vector<SegmentRef> segments(logs);
  for (SegmentRef& segment : segments) segment = std::make_shared<Segment>(base::Offset(0));
  WriteBack write_back;
  WrittenBack seen;
  for (int round = 0; round < 1'000; ++round) {
    write_back.begin_round(logs * bytes, logs);
    std::size_t pieces = 0;
    for (const SegmentRef& segment : segments) {
      segment->written += bytes;
      seen.most_waiting = std::max(seen.most_waiting, segment->written - segment->written_back);
      const auto piece = write_back.take(segment);
      if (!piece.has_value()) continue;
      seen.most_pieces = std::max(seen.most_pieces, ++pieces);
      seen.smallest_piece = std::min(seen.smallest_piece, piece->length);
    }
  }
  return seen;
}

TEST(WriteBack, LogsThatAreFilledEvenlyTakeTurns) {
  const WrittenBack seen = fill_evenly(12, 2'000);
  EXPECT_EQ(seen.most_pieces, 1U);
  EXPECT_GE(seen.smallest_piece, WriteBack::kPieceBytesMin);
  EXPECT_LE(seen.most_waiting, 4 * WriteBack::kPieceBytesMin);
}

TEST(WriteBack, KeepsUpWithManyLogsInLargerPieces) {
  constexpr std::size_t kLogs = 128;
  const WrittenBack seen = fill_evenly(kLogs, 16'000);
  EXPECT_GE(seen.smallest_piece, kLogs * WriteBack::kPieceBytesPerLog);
  EXPECT_LE(seen.most_waiting, 5 * kLogs * WriteBack::kPieceBytesPerLog);
}

TEST(WriteBack, LeavesOutWhatIsSyncedAndThePageThatStillGrows) {
  const auto segment = std::make_shared<Segment>(base::Offset(0));
  segment->synced = 10 * 4096 + 1;
  segment->written = 50 * 4096 + 1;
  WriteBack write_back;
  write_back.begin_round(100, 1);
  const auto piece = write_back.take(segment);
  ASSERT_TRUE(piece.has_value());
  EXPECT_EQ(piece->position, 10 * 4096U);
  EXPECT_EQ(piece->length, 40 * 4096U);
}

}  // namespace
}  // namespace moldau::storage::internal
