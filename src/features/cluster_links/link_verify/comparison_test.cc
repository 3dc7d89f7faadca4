#include "link_verify/comparison.h"

#include <gtest/gtest.h>

namespace moldau::link_verify {
namespace {

using base::Offset;

constexpr base::ProducerId kHere{1};
constexpr base::ProducerId kThere{2};

// The value 0 is a tombstone.
Digest written(std::int64_t offset, std::uint64_t key, std::uint64_t value,
               links::Version version = {}) {
  return {.offset = Offset(offset),
          .key = base::Hash128{.low = key},
          .content = value,
          .is_tombstone = value == 0,
          .version = version};
}

links::Version at_time(std::int64_t time, base::ProducerId origin, std::int64_t end = 1) {
  return {.time = base::Timestamp(time), .origin = origin, .end = Offset(end)};
}

Extent extent(std::int64_t start, std::int64_t end) { return {Offset(start), Offset(end)}; }

TableComparison tables(const std::vector<Digest>& source, const std::vector<Digest>& copy) {
  TableComparison comparison;
  comparison.add(Side::kSource, source);
  comparison.add(Side::kCopy, copy);
  return comparison;
}

std::pair<std::int64_t, std::int64_t> place_of(const Outcome& outcome) {
  const Difference found = outcome.difference.value_or(Difference());
  return {found.source_offset.value(), found.offset.value()};
}

TEST(LogComparison, AMarkerIsComparedButIsNoRecord) {
  LogComparison logs;
  for (const Side side : {Side::kSource, Side::kCopy}) {
    logs.add(side, {written(0, 1, 1), {.offset = Offset(1), .is_marker = true}},
             {.end = Offset(2)});
  }
  EXPECT_FALSE(logs.outcome().difference);
  EXPECT_EQ(logs.outcome().compared, 1);
}

TEST(LogComparison, OnlyTheCopyMayHaveAnAbortMarkerOfItsOwn) {
  for (const Side side : {Side::kCopy, Side::kSource}) {
    LogComparison logs;
    logs.add(side, {{.offset = Offset(0), .is_abort_marker = true}, written(1, 1, 1)},
             extent(0, 2));
    logs.add(side == Side::kCopy ? Side::kSource : Side::kCopy, {written(1, 1, 1)}, extent(0, 2));
    EXPECT_EQ(logs.outcome().difference.has_value(), side == Side::kSource);
  }
}

TEST(LogComparison, ComparesOnlyWhatBothHaveReached) {
  LogComparison logs;
  logs.add(Side::kSource, {written(0, 1, 1), written(1, 1, 2), written(2, 1, 3)}, extent(0, 3));
  logs.add(Side::kCopy, {written(0, 1, 1)}, extent(0, 1));
  EXPECT_EQ(logs.outcome().compared, 1);
  EXPECT_FALSE(logs.outcome().difference);
  logs.add(Side::kCopy, {written(1, 1, 2), written(2, 1, 9)}, extent(0, 3));
  EXPECT_EQ(logs.outcome().compared, 2);
  EXPECT_EQ(place_of(logs.outcome()), std::pair(2L, 2L));
}

TEST(LogComparison, AHoleIsADifferenceAndADeletedStartIsNot) {
  for (const Side lacking : {Side::kSource, Side::kCopy}) {
    const Side whole = lacking == Side::kSource ? Side::kCopy : Side::kSource;
    for (const std::int64_t start : {0, 1}) {
      LogComparison logs;
      logs.add(whole, {written(0, 1, 1), written(1, 1, 2)}, extent(0, 2));
      logs.add(lacking, {written(1, 1, 2)}, extent(start, 2));
      EXPECT_EQ(logs.outcome().difference.has_value(), start == 0);
      EXPECT_EQ(logs.outcome().deleted, start);
      EXPECT_EQ(logs.outcome().dropped.records, lacking == Side::kCopy ? start : 0);
    }
  }
}

TEST(TableComparison, MirrorsMayBeCompactedDifferently) {
  const Outcome outcome =
      tables({written(2, 1, 2), written(4, 3, 7)},
             {written(0, 1, 1), written(1, 2, 5), written(2, 1, 2), written(3, 2, 0)})
          .of_mirror(extent(0, 5), extent(0, 4));
  EXPECT_FALSE(outcome.difference);
  EXPECT_EQ(outcome.compared, 2);
  EXPECT_EQ(outcome.behind, 1);
}

TEST(TableComparison, FindsAMissedTombstoneBeforeALaterDifference) {
  const auto both = tables({written(5, 2, 6)}, {written(1, 1, 5), written(5, 2, 7)});
  EXPECT_EQ(place_of(both.of_mirror(extent(0, 6), extent(0, 6))), std::pair(-1L, 1L));
  EXPECT_EQ(place_of(both.of_mirror(extent(2, 6), extent(0, 6))), std::pair(5L, 5L));
}

TEST(TableComparison, NotesTheKeysThatOnlyTheCopyHasDeleted) {
  Digest old = written(0, 1, 1);
  old.time = base::Timestamp(7);
  const auto both = tables({old, written(1, 2, 2)}, {written(1, 2, 2)});
  for (const Outcome& outcome : {both.of_mirror(extent(0, 2), extent(1, 2)),
                                 both.of_merge(extent(0, 2), extent(1, 2), Offset(2), kThere)}) {
    EXPECT_EQ(outcome.dropped.records, 1);
    EXPECT_EQ(outcome.dropped.newest, old.time);
  }
  const Outcome other = tables({}, {old}).of_mirror(extent(1, 1), extent(0, 1));
  EXPECT_EQ(std::pair(other.deleted, other.dropped.records), std::pair(1L, 0L));
}

TEST(TableComparison, TheCopyHasEachRecordWithoutAKey) {
  const Digest first{.offset = Offset(0), .content = 5, .is_tombstone = true};
  const Digest second{.offset = Offset(1), .content = 6};
  const Extent all = extent(0, 2);
  EXPECT_EQ(tables({first, second}, {first, second}).of_mirror(all, all).compared, 2);
  const auto lacking = tables({first, second}, {second});
  EXPECT_EQ(place_of(lacking.of_mirror(all, all)), std::pair(0L, -1L));
  EXPECT_EQ(place_of(lacking.of_merge(all, all, Offset(2), kThere)), std::pair(0L, -1L));
  const auto compacted_by_kafka = tables({second}, {first, second});
  EXPECT_FALSE(compacted_by_kafka.of_mirror(all, all).difference);
  EXPECT_FALSE(compacted_by_kafka.of_merge(all, all, Offset(2), kThere).difference);
}

TEST(TableComparison, AMergeLacksNothingThatItHasCopied) {
  const auto both =
      tables({written(3, 1, 2, at_time(20, kThere, 4))}, {written(0, 1, 1, at_time(10, kHere))});
  EXPECT_EQ(both.of_merge(extent(0, 4), extent(0, 1), Offset(3), kThere).behind, 1);
  EXPECT_EQ(place_of(both.of_merge(extent(0, 4), extent(0, 1), Offset(4), kThere)),
            std::pair(3L, 0L));
}

TEST(TableComparison, ALaterWriteHereIsNoDifferenceUnlessTheSourceHasMadeIt) {
  for (const base::ProducerId origin : {kHere, kThere}) {
    const Outcome outcome =
        tables({written(0, 1, 1, at_time(10, kThere))}, {written(1, 1, 2, at_time(20, origin, 2))})
            .of_merge(extent(0, 2), extent(0, 2), Offset(2), kThere);
    EXPECT_EQ(outcome.newer_here, origin == kHere ? 1 : 0);
    EXPECT_EQ(outcome.difference.has_value(), origin == kThere);
  }
}

}  // namespace
}  // namespace moldau::link_verify
