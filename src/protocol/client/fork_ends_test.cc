#include "client/fork_ends.h"

#include <gtest/gtest.h>

namespace moldau::client {
namespace {

CommitMarker commit_at(std::size_t partition, std::int64_t offset, std::int64_t producer,
                       std::int64_t time) {
  return {.partition = partition,
          .offset = base::Offset(offset),
          .producer_id = base::ProducerId(producer),
          .time = base::Timestamp(time)};
}

ForkEnds ends_of(std::int64_t a, std::int64_t b, std::int64_t c) {
  return {base::Offset(a), base::Offset(b), base::Offset(c)};
}

TEST(ForkEnds, EndsThatSplitNoTransactionStay) {
  const std::vector markers{commit_at(0, 4, 1, 100), commit_at(1, 9, 1, 100),
                            commit_at(0, 10, 1, 101), commit_at(2, 12, 1, 101),
                            commit_at(1, 11, 2, 100)};
  EXPECT_EQ(lowered_to_whole_transactions(ends_of(10, 10, 10), markers), ends_of(10, 10, 10));
}

TEST(ForkEnds, AMarkerThatIsLeftOutTakesItsSiblingsAndWhatLiesBehindThem) {
  const std::vector markers{commit_at(2, 10, 1, 100), commit_at(1, 5, 1, 100),
                            commit_at(1, 7, 2, 99),   commit_at(0, 3, 2, 99),
                            commit_at(0, 1, 1, 90),   commit_at(1, 2, 1, 90)};
  EXPECT_EQ(lowered_to_whole_transactions(ends_of(10, 10, 10), markers), ends_of(3, 5, 10));
}

TEST(ForkEnds, ARaisedEpochNamesItsTransactionWhateverTheTimes) {
  std::vector markers{commit_at(0, 8, 1, 100), commit_at(1, 10, 1, 102)};
  EXPECT_EQ(lowered_to_whole_transactions(ends_of(10, 10, 10), markers), ends_of(10, 10, 10));
  markers.front().raises_epoch = true;
  EXPECT_EQ(lowered_to_whole_transactions(ends_of(10, 10, 10), markers), ends_of(8, 10, 10));
}

}  // namespace
}  // namespace moldau::client
