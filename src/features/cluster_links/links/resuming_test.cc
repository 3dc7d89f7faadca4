// The steps by which a link resumes, and the ranges that are no gap.
#include "links/resuming.h"

#include <gtest/gtest.h>

#include "links/gaps.h"

namespace moldau::links {
namespace {

// The link has copied up to offset 60, in epoch 4.
struct ResumeRow {
  const char* what;
  ResumeStep step;
  std::int64_t start = 0;
  std::int64_t end = 90;
  std::int64_t epoch_end = 90;
  std::int32_t leader_epoch = 6;
  bool shows_later_batch = false;
  std::optional<StopKind> stop;  // from offset 40
  std::int64_t owed_from = 0;
  bool bare = false;  // the link knows only an offset
  bool uncompared = true;
};

ResumeFacts facts_of_row(const ResumeRow& row) {
  using base::Offset;
  ResumeFacts facts{.last = {.end = Offset(60)},
                    .shown = {.start = Offset(row.start),
                              .end = Offset(row.end),
                              .leader_epoch = base::LeaderEpoch(row.leader_epoch),
                              .epoch_end = Offset(row.epoch_end)},
                    .owed_from = Offset(row.owed_from),
                    .uncompared = row.uncompared};
  if (!row.bare) facts.last.epoch = base::LeaderEpoch(4);
  if (row.shows_later_batch) facts.shown.batch = record::BatchHeader{.base_offset = Offset(80)};
  if (row.stop) facts.stop = Stop{.kind = *row.stop, .from = {.end = Offset(40)}};
  return facts;
}

// Guards: link-source
TEST(LinkResuming, EachStateOfTheSourceHasItsStep) {
  using enum ResumeStep;
  using enum StopKind;
  const std::vector<ResumeRow> rows = {
      {.what = "no offsets", .step = kWait, .start = -1},
      {.what = "a batch that was not sent", .step = kWait},
      {.what = "deleted up to the copy's end", .step = kFetch, .start = 60},
      {.what = "deleted beyond it", .step = kJudgeGap, .start = 61},
      {.what = "a stored gap", .step = kJudgeGap, .start = 61, .stop = kGap},
      {.what = "a skipped gap", .step = kBeginAgain, .start = 61, .owed_from = 61},
      {.what = "a gap after a loss", .step = kStayStopped, .start = 61, .stop = kLost},
      {.what = "a gap in another history", .step = kFindLoss, .start = 61, .epoch_end = 59},
      {.what = "a shorter log", .step = kFindLoss, .end = 50},
      {.what = "a loss after a gap", .step = kFindLoss, .end = 50, .stop = kGap},
      {.what = "a stored loss", .step = kStayStopped, .end = 50, .stop = kLost},
      {.what = "a second restore", .step = kFindLoss, .end = 39, .stop = kLost},
      {.what = "the same, grown again", .step = kFindLoss, .epoch_end = 39, .stop = kLost},
      {.what = "an old leader", .step = kStayStopped, .leader_epoch = 3, .stop = kLostByOldLeader},
      {.what = "its successor", .step = kFindLoss, .end = 50, .stop = kLostByOldLeader},
      {.what = "compacted", .step = kCompareRemains, .shows_later_batch = true},
      {.what = "and compared", .step = kFetch, .shows_later_batch = true, .uncompared = false},
      {.what = "a bare offset", .step = kFetch, .bare = true},
      {.what = "one beyond the end", .step = kFindLoss, .end = 50, .bare = true},
  };
  for (const ResumeRow& row : rows) EXPECT_EQ(next_step(facts_of_row(row)), row.step) << row.what;
}

// Guards: link-source
TEST(LinkGaps, ARangeHasExpiredOnlyIfThisClusterWouldHaveDeletedItToo) {
  EXPECT_TRUE(has_expired({.retention_ms = 10, .source_retention_ms = 10, .behind_ms = 11}));
  EXPECT_FALSE(has_expired({.retention_ms = 10, .source_retention_ms = 10, .behind_ms = 9}));
  EXPECT_FALSE(has_expired({.retention_ms = 20, .source_retention_ms = 10, .behind_ms = 99}));
  EXPECT_FALSE(has_expired({.retention_ms = 10, .source_retention_ms = 20, .behind_ms = 15}));
  EXPECT_FALSE(has_expired({.retention_ms = 10, .behind_ms = 99}));
  EXPECT_FALSE(has_expired({.source_retention_ms = 10, .behind_ms = 99, .first_age_ms = 99}));
  EXPECT_TRUE(has_expired({.retention_ms = 10, .first_age_ms = 11}));
  EXPECT_FALSE(has_expired({.retention_ms = 10, .first_age_ms = 9}));
  EXPECT_TRUE(has_expired({.retention_bytes = 100, .source_bytes = 100}));
  EXPECT_FALSE(has_expired({.retention_bytes = 100, .source_bytes = 99}));
  EXPECT_FALSE(has_expired({.source_bytes = 99}));
}

TEST(LinkGaps, RepartitionTopicsAreKnownByTheNamesThatStreamsGives) {
  EXPECT_TRUE(is_repartition_topic("shop-totals-repartition"));
  EXPECT_TRUE(is_repartition_topic("shop-buyers-subscription-response-topic"));
  EXPECT_TRUE(is_repartition_topic("shop-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"));
  EXPECT_FALSE(is_repartition_topic("shop-totals-changelog"));
  EXPECT_FALSE(is_repartition_topic("shop-topic"));
}

// Guards: link-source
TEST(LinkGaps, ACutFromBeforeAPurgeNeedsWhatTheMirrorHasPassedOver) {
  constexpr std::string_view kTopic = "shop-totals-repartition";
  TopicCut cut;
  cut.offsets[{base::GroupId("shop"), base::PartitionIndex(1)}].offset = base::Offset(30);
  cut.offsets[{base::GroupId("sho"), base::PartitionIndex(1)}].offset = base::Offset(5);
  EXPECT_TRUE(reads_purged_records(cut, kTopic, 1, base::Offset(31)));
  EXPECT_FALSE(reads_purged_records(cut, kTopic, 1, base::Offset(30)));
  EXPECT_FALSE(reads_purged_records(cut, kTopic, 0, base::Offset(31)));
}

}  // namespace
}  // namespace moldau::links
