// The rule between a mirror and its source finds a record that differs, lacks or is too much.
#include "sim/scenario/replica_log.h"

#include <initializer_list>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

ReplicaLog log_with(std::initializer_list<int> offsets) {
  ReplicaLog log{.start = base::Offset(*offsets.begin())};
  for (const int offset : offsets) {
    log.records.push_back({.offset = base::Offset(offset), .value = std::to_string(offset)});
    log.end = base::Offset(offset + 1);
  }
  return log;
}

TEST(ReplicaLogTest, AMirrorMayLagAndKeepWhatItsSourceHasDeleted) {
  EXPECT_EQ(not_a_prefix(log_with({0, 1, 2}), log_with({1, 2, 3})), "");
}

TEST(ReplicaLogTest, OnlyCompactionExcusesARecordThatOneSideLacks) {
  const ReplicaLog whole = log_with({0, 1, 2});
  const ReplicaLog sparse = log_with({0, 2});
  EXPECT_NE(not_a_prefix(sparse, whole), "");
  EXPECT_NE(not_a_prefix(whole, sparse), "");
  EXPECT_EQ(not_a_prefix(sparse, whole, true), "");
  EXPECT_EQ(not_a_prefix(whole, sparse, true), "");
}

TEST(ReplicaLogTest, CompactionExcusesAnotherChecksumAndNoOtherValue) {
  ReplicaLog source = log_with({0, 1, 2});
  source.checksums[base::Offset(0)] = 7;
  ReplicaLog mirror = source;
  mirror.records[1].value = "other";
  EXPECT_NE(not_a_prefix(mirror, source, true), "");
  mirror = source;
  mirror.checksums[base::Offset(0)] = 8;
  EXPECT_NE(not_a_prefix(mirror, source), "");
  EXPECT_EQ(not_a_prefix(mirror, source, true), "");
}

}  // namespace
}  // namespace moldau::sim
