#include "survey/group_lag.h"

#include <gtest/gtest.h>

namespace moldau::survey {
namespace {

std::optional<std::int64_t> lag_of(std::int64_t committed, std::int64_t earliest,
                                   std::int64_t latest) {
  PartitionLag lag;
  lag.committed = base::Offset(committed);
  lag.offsets = {.earliest = base::Offset(earliest), .latest = base::Offset(latest)};
  return lag.records();
}

// The same rule as of /metrics: src/node/group_lag_test.cc.
TEST(GroupLagRecords, AreThoseThatCanStillBeRead) {
  EXPECT_EQ(lag_of(2, 0, 5), 3);
  EXPECT_EQ(lag_of(5, 0, 5), 0);
  EXPECT_EQ(lag_of(2, 4, 5), 1) << "retention has passed the group by";
  EXPECT_EQ(lag_of(2, 5, 5), 0) << "and has left nothing";
  EXPECT_EQ(lag_of(7, 0, 5), 0) << "the log was cut";
}

TEST(GroupLagRecords, OfAShareGroupAreUnfinishedAndCanStillBeRead) {
  PartitionLag lag;
  lag.committed = base::Offset(2);
  lag.offsets = {.earliest = base::Offset(0), .latest = base::Offset(10)};
  lag.unfinished = 3;
  EXPECT_EQ(lag.records(), 3);
  lag.offsets->earliest = base::Offset(9);
  EXPECT_EQ(lag.records(), 1);
}

TEST(GroupLagRecords, AreUnknownWithoutAnOffsetOrAnEnd) {
  PartitionLag lag;
  lag.offsets = {.earliest = base::Offset(0), .latest = base::Offset(5)};
  EXPECT_EQ(lag.records(), std::nullopt);
  lag.committed = base::Offset(2);
  lag.offsets.reset();
  EXPECT_EQ(lag.records(), std::nullopt);
}

}  // namespace
}  // namespace moldau::survey
