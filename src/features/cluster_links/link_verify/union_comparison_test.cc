#include "link_verify/union_comparison.h"

#include <gtest/gtest.h>

namespace moldau::link_verify {
namespace {

using base::Offset;

constexpr base::ProducerId kEu{'e'};  // the source
constexpr base::ProducerId kUs{'u'};
constexpr base::ProducerId kAsia{'a'};
constexpr base::ProducerId kReplaced{'r'};

// A log is a text such as "e0 a4": each record's origin, and its offset and time there. "--" is a
// record that was deleted.
class MergedLogs {
 public:
  Outcome compare(std::string_view source, std::string_view copy) {
    terms.source_end = Offset(std::ssize(source) / 3 + 1);
    terms.copy_end = Offset(std::ssize(copy) / 3 + 1);
    UnionComparison comparison(terms);
    do {
      ++passes;
      std::array<std::size_t, 2> ends{};
      while (const std::optional<Side> side = comparison.next()) {
        const std::string_view log = side == Side::kSource ? source : copy;
        std::size_t& end = ends.at(std::to_underlying(*side));
        const std::size_t start = static_cast<std::size_t>(std::ranges::count(log, '-')) / 2;
        end = std::max(end, start);
        const std::string_view word = log.substr(3 * end);
        const Digest digest{.offset = Offset(static_cast<std::int64_t>(end++)),
                            .version = {.origin = base::ProducerId(word[0])},
                            .origin_offset = Offset(word[1] - '0'),
                            .time = base::Timestamp(word[1] - '0')};
        comparison.add(*side, {digest},
                       {Offset(static_cast<std::int64_t>(start)), digest.offset + 1});
      }
    } while (comparison.needs_another_pass());
    return comparison.outcome();
  }

  UnionTerms terms{.source_origin = kEu, .own_origin = kUs};
  int passes = 0;
};

std::array<std::int64_t, 5> counts_of(const Outcome& of) {
  return {of.compared, of.behind, of.newer_here, of.deleted, std::ssize(of.lacks)};
}

TEST(UnionComparison, RecordsOnTheirWayAreNoDifference) {
  MergedLogs logs;
  logs.terms.arriving = {kAsia};
  EXPECT_EQ(counts_of(logs.compare("e0 a0 u0 a1 e4", "u0 a0 e0 u3")),
            (std::array<std::int64_t, 5>{3, 2, 1, 0, 0}));
}

TEST(UnionComparison, TheLastRecordsOfALostRegionAreOneOnEitherSide) {
  EXPECT_EQ(MergedLogs().compare("a0 a1 e2 a2", "e2 a0").lacks,
            (std::vector<Lack>{{kAsia, Side::kCopy, 2, Offset(1), Offset(3)}}));
  EXPECT_EQ(MergedLogs().compare("e0", "e0 a0").lacks,
            (std::vector<Lack>{{kAsia, Side::kSource, 1, Offset(1), Offset(1)}}));
}

TEST(UnionComparison, AHoleAndARepetitionAreOneUntilTheyExpire) {
  MergedLogs logs;
  logs.terms.arriving = {kAsia};
  EXPECT_EQ(logs.compare("-- a1 a2 a3", "-- a1 a3").lacks.size(), 1U);
  EXPECT_EQ(logs.compare("e0 e1", "e0 e0 e1").lacks.size(), 1U);
  logs.terms.expired_before = base::Timestamp(3);
  EXPECT_EQ(counts_of(logs.compare("a1 a2 a3", "a1 a3")),
            (std::array<std::int64_t, 5>{2, 0, 0, 1, 0}));
}

TEST(UnionComparison, WhatOneSideHasDeletedIsNone) {
  EXPECT_EQ(counts_of(MergedLogs().compare("-- -- a1 e3", "e0 a0 e3 a1")),
            (std::array<std::int64_t, 5>{2, 0, 0, 2, 0}));
  EXPECT_EQ(MergedLogs().compare("-- u0", "u0 e1").lacks.size(), 1U) << "the source has lost e1";
}

TEST(UnionComparison, ADeletionExcusesNoRecordThatIsNewerThanWhatIsLeft) {
  EXPECT_EQ(MergedLogs().compare("-- e1 a2", "-- e1").lacks.size(), 1U);
  EXPECT_TRUE(MergedLogs().compare("a0 e1", "-- e1").lacks.empty());
}

TEST(UnionComparison, RecordsThatWereCopiedAndDeletedAreNotOnTheirWay) {
  MergedLogs logs;
  logs.terms.copied = Offset(2);
  const Outcome outcome = logs.compare("e0 e1 e2 u2", "-- -- u2");
  EXPECT_EQ(counts_of(outcome), (std::array<std::int64_t, 5>{1, 1, 0, 2, 0}));
  EXPECT_EQ(outcome.dropped.records, 2);
  EXPECT_EQ(outcome.dropped.last, Offset(1));
}

TEST(UnionComparison, RecordsThatCameLateAreNoDifference) {
  EXPECT_EQ(counts_of(MergedLogs().compare("a0 a1 a2 a3", "a2 a3 a0 a1")),
            (std::array<std::int64_t, 5>{4, 0, 0, 0, 0}));
  EXPECT_EQ(MergedLogs().compare("a0 a1 a2 a3", "a2 a3 a0").lacks.size(), 1U);
  EXPECT_EQ(counts_of(MergedLogs().compare("-- -- a2 a3", "a2 a3 a0 a1")),
            (std::array<std::int64_t, 5>{2, 0, 0, 2, 0}));
  EXPECT_EQ(MergedLogs().compare("-- a1 a3", "a1 a3 a2").lacks.size(), 1U);
}

TEST(UnionComparison, TheLinkBringsALostRegionsRecordsThatItHasYetToRead) {
  MergedLogs logs;
  logs.terms.copied = Offset(1);
  EXPECT_EQ(counts_of(logs.compare("a0 a1", "a0")), (std::array<std::int64_t, 5>{1, 1, 0, 0, 0}));
}

TEST(UnionComparison, AStandbyContinuesTheRegionThatItHasReplaced) {
  MergedLogs logs;
  logs.terms.same_as = {{kReplaced, kEu}};
  EXPECT_EQ(counts_of(logs.compare("e0 e1", "r0 e1")),
            (std::array<std::int64_t, 5>{2, 0, 0, 0, 0}));
}

TEST(UnionComparison, TakesMorePassesInPlaceOfMoreMemory) {
  for (const std::size_t limit : {1U, 9U}) {
    MergedLogs logs;
    logs.terms.unmatched_max = limit;
    EXPECT_EQ(counts_of(logs.compare("e0 e1 e2 e3 a0 u0 u1 u2 u3", "u0 u1 u2 u3 e0 e1 e2 e3")),
              (std::array<std::int64_t, 5>{8, 0, 0, 0, 1}));
    EXPECT_EQ(logs.passes, limit == 1 ? 2 : 1);
  }
}

}  // namespace
}  // namespace moldau::link_verify
