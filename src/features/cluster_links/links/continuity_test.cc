// What a source's answers prove about the last copied batch.
#include "links/continuity.h"

#include <gtest/gtest.h>

#include "record/linked.h"

namespace moldau::links {
namespace {

using base::LeaderEpoch;
using base::Offset;

// Offsets 50 to 59, in epoch 4.
record::BatchHeader copied_header() {
  return {.base_offset = Offset(50),
          .partition_leader_epoch = LeaderEpoch(4),
          .crc = 77,
          .last_offset_delta = 9,
          .max_timestamp = base::Timestamp(1000),
          .record_count = 10};
}

template <class Edit>
Continuity judged_with(const BatchFingerprint& last, Edit edit) {
  record::BatchHeader header = copied_header();
  edit(header);
  return judge_continuity(last, {.batch = header});
}

SourcePartitionInfo shown_range(std::int64_t start, std::int64_t end, std::int64_t epoch_end) {
  return {.start = Offset(start),
          .end = Offset(end),
          .leader_epoch = LeaderEpoch(6),
          .epoch_end = Offset(epoch_end)};
}

// Guards: link-source
TEST(LinkContinuity, ABatchThatTheSourceHasDecidesWhateverItsEpoch) {
  const BatchFingerprint last = BatchFingerprint::of(copied_header());
  EXPECT_EQ(judged_with(last, [](auto&) {}), Continuity::kSameBatch);
  EXPECT_EQ(judged_with(last, [](auto& one) { one.partition_leader_epoch = LeaderEpoch(9); }),
            Continuity::kSameBatch);
  EXPECT_EQ(judged_with(last, [](auto& one) { one.crc = 78; }), Continuity::kLost);
  EXPECT_EQ(judged_with(last, [](auto& one) { one.base_offset = Offset(55); }), Continuity::kLost);
}

TEST(LinkContinuity, AnOpenEndOfTheEpochProvesNothing) {
  const BatchFingerprint last = BatchFingerprint::of(copied_header());
  EXPECT_EQ(judge_continuity(last, shown_range(0, 10, 10)), Continuity::kLost);
  EXPECT_EQ(judge_continuity(last, shown_range(0, 10, INT64_MAX)), Continuity::kUnknown);
}

TEST(LinkContinuity, AThinnedBatchIsHeldToItsProducerAndEpoch) {
  const BatchFingerprint last = BatchFingerprint::of(copied_header());
  const auto thinned = [&](std::int32_t epoch, std::int64_t producer) {
    return judged_with(last, [&](record::BatchHeader& one) {
      one.record_count = 3;
      one.crc = 78;
      one.max_timestamp = base::Timestamp(990);
      one.partition_leader_epoch = LeaderEpoch(epoch);
      one.producer_id = base::ProducerId(producer);
    });
  };
  EXPECT_EQ(thinned(4, -1), Continuity::kSameEpoch);
  EXPECT_EQ(thinned(5, -1), Continuity::kLost);
  EXPECT_EQ(thinned(4, 12), Continuity::kLost);
}

TEST(LinkContinuity, AnImportIsKnownByItsOffsetsAndTime) {
  const BatchFingerprint last = BatchFingerprint::of_import(Offset(60), 10, base::Timestamp(1000));
  EXPECT_EQ(judged_with(last, [](auto&) {}), Continuity::kSameBatch);
  EXPECT_EQ(judged_with(last, [](auto& one) { one.max_timestamp = base::Timestamp(1001); }),
            Continuity::kLost);
  const record::Origin third{base::ProducerId(record::kReservedProducerBase + 1), Offset(10)};
  EXPECT_EQ(judged_with(last, [&](auto& one) { third.write_to(one); }), Continuity::kLost);
}

TEST(LinkContinuity, ABatchThatTheSourceHasImportedAgainProvesNothing) {
  record::BatchHeader header = copied_header();
  record::Origin{base::ProducerId(record::kReservedProducerBase + 1), Offset(10)}.write_to(header);
  BatchFingerprint last = BatchFingerprint::of(header);
  last.checksum = -1;
  EXPECT_EQ(judge_continuity(last, {.batch = header}), Continuity::kSameEpoch);
  header.partition_leader_epoch = LeaderEpoch(5);
  EXPECT_EQ(judge_continuity(last, {.batch = header}), Continuity::kLost);
}

TEST(LinkContinuity, AMirrorTakesNoImportAsProofThatARestoredSourceHasItsRecords) {
  record::BatchHeader header = copied_header();
  const auto after_restore = [&] {
    return judge_continuity(BatchFingerprint::of(header),
                            {.batch = header, .past = SourcePast::kGoneBack});
  };
  EXPECT_EQ(after_restore(), Continuity::kSameBatch);
  record::Origin{base::ProducerId(record::kReservedProducerBase + 1), Offset(10)}.write_to(header);
  EXPECT_EQ(after_restore(), Continuity::kLost);
  EXPECT_EQ(judge_continuity(BatchFingerprint::of(header), {.batch = header}),
            Continuity::kSameEpoch);
}

TEST(LinkContinuity, TheEpochDecidesOnlyWhenTheBatchIsGone) {
  const BatchFingerprint last = BatchFingerprint::of(copied_header());
  EXPECT_EQ(judge_continuity(last, {}), Continuity::kUnknown);
  EXPECT_EQ(judge_continuity(last, shown_range(0, 90, 90)), Continuity::kUnknown);
  EXPECT_EQ(judge_continuity(last, shown_range(60, 90, 60)), Continuity::kSameEpoch);
  EXPECT_EQ(judge_continuity(last, shown_range(60, 90, -1)), Continuity::kUntested);
  EXPECT_EQ(judge_continuity(last, shown_range(61, 90, 70)), Continuity::kGap);
  EXPECT_EQ(judge_continuity(last, shown_range(0, 59, -1)), Continuity::kLost);
  SourcePartitionInfo compacted = shown_range(0, 90, 60);
  compacted.batch = record::BatchHeader{.base_offset = Offset(80)};
  EXPECT_EQ(judge_continuity(last, compacted), Continuity::kSameEpoch);
  compacted.epoch_end = Offset(59);
  EXPECT_EQ(judge_continuity(last, compacted), Continuity::kLost);
  compacted.epoch_end = base::kNoOffset;
  compacted.leader_epoch = LeaderEpoch(3);
  EXPECT_EQ(judge_continuity(last, compacted), Continuity::kLost);
}

TEST(LinkContinuity, OnlyTheBatchVouchesForASourceThatHasGoneBack) {
  const BatchFingerprint last = BatchFingerprint::of(copied_header());
  SourcePartitionInfo shown = shown_range(last.end.value(), 900, 900);
  EXPECT_EQ(judge_continuity(last, shown), Continuity::kSameEpoch);
  shown.past = SourcePast::kUnsure;
  EXPECT_EQ(judge_continuity(last, shown), Continuity::kUnknown);
  shown.past = SourcePast::kGoneBack;
  EXPECT_EQ(judge_continuity(last, shown), Continuity::kLost);
  shown.start = last.end + 1;
  EXPECT_EQ(judge_continuity(last, shown), Continuity::kLost);
  shown.batch = copied_header();
  EXPECT_EQ(judge_continuity(last, shown), Continuity::kSameBatch);
}

TEST(LinkContinuity, WithoutACommonBatchTheEpochsEndIsTheDivergence) {
  EXPECT_EQ(presumed_divergence(BatchFingerprint::of(copied_header()), shown_range(5, 90, 30)).end,
            Offset(30));
  EXPECT_EQ(presumed_divergence(BatchFingerprint::of(copied_header()), shown_range(5, 90, 90)).end,
            Offset(5));
  SourcePartitionInfo restored = shown_range(5, 30, 30);
  restored.leader_epoch = copied_header().partition_leader_epoch;
  EXPECT_EQ(presumed_divergence(BatchFingerprint::of(copied_header()), restored).end, Offset(5));
}

TEST(LinkContinuity, ADivergenceLiesNoLaterThanTheBatchInWhichTheSourceBegins) {
  SourcePartitionInfo shown = shown_range(60, 90, 60);
  shown.batch = {.base_offset = Offset(58), .last_offset_delta = 4};
  EXPECT_EQ(presumed_divergence(BatchFingerprint::of(copied_header()), shown).end, Offset(58));
}

}  // namespace
}  // namespace moldau::links
