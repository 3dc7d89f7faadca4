#include "backup/cut_plan.h"

#include <vector>

#include <gtest/gtest.h>

namespace moldau::backup {
namespace {

using base::Offset;

class CutPlan : public testing::Test {
 protected:
  [[nodiscard]] base::TopicIdPartition at(std::int32_t index) const {
    return {id_, base::PartitionIndex(index)};
  }
  [[nodiscard]] wire::Cut::Committed then(std::int32_t index, std::int64_t offset,
                                          bool in_txn) const {
    return {id_, base::PartitionIndex(index), Offset(offset), "", in_txn, {}};
  }
  static wire::TierGroups::Partition later(std::int32_t index, std::int64_t offset, bool in_txn) {
    return {base::PartitionIndex(index), Offset(offset), "", in_txn, {}};
  }

  base::TopicId id_{base::Uuid{.msb = 1, .lsb = 1}};
  wire::TierBackup backup_{.topics = {{.topic_id = id_, .tiered = true}}};
};

TEST_F(CutPlan, NeedsOnlyTheCommitsAndWhatTransactionsHaveRead) {
  const wire::Cut cut{.topics = {{.topic_id = id_,
                                  .ends = {Offset(9), Offset(9), Offset(9)},
                                  .commit_ends = {Offset(4), Offset(0), Offset(0)}}},
                      .groups = {{.offsets = {then(1, 6, true), then(2, 8, false)}}}};
  EXPECT_EQ(needs_of(cut, backup_), (Ends{{at(0), Offset(4)}, {at(1), Offset(6)}}));
  EXPECT_TRUE(needs_of(cut, {}).empty());
}

TEST_F(CutPlan, AStoreThatAlwaysLagsStillReachesNewerCuts) {
  std::vector<wire::Cut> cuts;
  for (std::int64_t end = 0; end < 100; ++end) {
    cuts.push_back({.topics = {{.topic_id = id_, .ends = {Offset(end)}}}});
    const Ends stored{{at(0), Offset(end - 5)}};
    // In every third round the leader does not respond.
    drop_spare_cuts(cuts, backup_, end % 3 == 0 ? Ends() : stored);
    ASSERT_LE(cuts.size(), 3U);
    ASSERT_TRUE(unmet(needs_of(cuts.front(), backup_), stored).empty());
    ASSERT_GE(cuts.front().topics[0].ends[0], Offset(end - 12));
    ASSERT_EQ(cuts.back().topics[0].ends[0], Offset(end));
  }
}

TEST_F(CutPlan, OnlyOffsetsOfTransactionsGoBackToTheCut) {
  const wire::Cut cut{.groups = {{.offsets = {then(0, 1, true), then(1, 2, false),
                                              then(2, 3, false), then(4, 5, true)}}}};
  std::vector<wire::TierGroups::Group> groups(1);
  groups[0].topics.push_back({.topic_id = id_,
                              .partitions = {later(0, 9, true), later(1, 9, true),
                                             later(2, 9, false), later(3, 9, true)}});
  set_offsets_to_cut(groups, cut);
  Ends got;
  for (const auto& one : groups.at(0).topics.at(0).partitions)
    got[{id_, one.partition_index}] = one.offset;
  EXPECT_EQ(got, (Ends{{at(0), Offset(1)},
                       {at(1), Offset(2)},
                       {at(2), Offset(9)},
                       {at(3), base::kNoOffset},
                       {at(4), Offset(5)}}));
}

TEST_F(CutPlan, OffsetsOnlyGoBackAndOneThatIsNewGoesToTheStart) {
  Groups groups(1);
  groups[0].topics.push_back(
      {.topic_id = id_,
       .partitions = {later(0, 9, false), later(1, 2, false), later(2, 9, false)}});
  Groups earlier(1);
  earlier[0].topics.push_back(
      {.topic_id = id_, .partitions = {later(0, 5, false), later(1, 5, false)}});
  lower_offsets(groups, earlier);
  const auto& got = groups[0].topics[0].partitions;
  EXPECT_EQ(got[0].offset, Offset(5));
  EXPECT_EQ(got[2].offset, base::kNoOffset);
  lower_offsets(groups, wire::Cut{.groups = {{.offsets = {then(0, 4, false)}}}});
  EXPECT_EQ(got[0].offset, Offset(4));
  EXPECT_EQ(got[1].offset, Offset(2));
}

TEST_F(CutPlan, ALaterEndStandsInForOneThatACutLacks) {
  const Ends ends{{at(0), Offset(9)}, {at(1), Offset(9)}, {at(2), Offset(9)}};
  const wire::Cut leaderless{
      .topics = {{.topic_id = id_, .led_ends = {Offset(4), base::kNoOffset}}}};
  EXPECT_EQ(ends_at(leaderless, ends),
            (Ends{{at(0), Offset(4)}, {at(1), Offset(9)}, {at(2), Offset(0)}}));
  EXPECT_EQ(ends_at({.topics = {{.topic_id = id_}}}, ends), ends);
  EXPECT_TRUE(unmet(ends_at({}, ends), {{at(0), Offset(0)}, {at(1), Offset(0)}, {at(2), Offset(0)}})
                  .empty());
}

}  // namespace
}  // namespace moldau::backup
