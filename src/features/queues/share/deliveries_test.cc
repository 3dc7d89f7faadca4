// Acquisitions, acknowledgements and locks, and the faults that Kafka has had in them.
#include "share/deliveries.h"

#include <string>

#include <gtest/gtest.h>

namespace moldau::share {
namespace {

using namespace std::chrono_literals;
using enum AckType;
using wire::ErrorCode;

Offsets span_of(std::int64_t first, std::int64_t end) {
  return {base::Offset(first), base::Offset(end)};
}

Stored stored_from(std::int64_t start, std::vector<StoredRange> ranges = {}) {
  return {base::Offset(start), 0, std::move(ranges)};
}

class DeliveriesTest : public testing::Test {
 protected:
  DeliveriesTest() {
    for (std::int64_t first = 0; first < 300; first += 10) {
      log.push_back({span_of(first, first + 10), 100});
    }
  }

  void load(const Stored& stored) { deliveries = Deliveries(stored, rules, now); }

  // Like "0-9:1 20-24:2": offsets and delivery counts.
  std::string acquire(std::int64_t records, const std::shared_ptr<const Holder>& holder) {
    terms.holder = holder;
    terms.records_max = records;
    deliveries.set_rules(rules);
    last = deliveries.acquire({{base::Offset(0), log.back().offsets.end}, log, removed}, terms);
    if (sends) EXPECT_TRUE(deliveries.deliver(*holder, last.ranges, now));
    std::string text;
    for (const auto& [offsets, count] : last.ranges) {
      text += (text.empty() ? "" : " ") + std::to_string(offsets.first.value()) + "-" +
              std::to_string(offsets.end.value() - 1) + ":" + std::to_string(count);
    }
    return text;
  }
  std::string acquire(std::int64_t records) { return acquire(records, ann); }

  ErrorCode acknowledge(std::vector<Acknowledgement> runs, std::string_view member = "ann") {
    deliveries.set_rules(rules);
    const auto done = deliveries.acknowledge(member, runs, now);
    return done ? ErrorCode::kNone : done.error().error;
  }
  void settle(std::int64_t first, std::int64_t end, AckType type) {
    EXPECT_EQ(acknowledge({{span_of(first, end), type}}), ErrorCode::kNone);
  }
  void pass(base::Duration time) { deliveries.expire(now = now + time); }
  std::int64_t start() const { return deliveries.start().value(); }

  Rules rules{.lock_duration = 30s, .delivery_count_limit = 5, .locks_max = 100};
  Deliveries deliveries{stored_from(0), rules, {}};
  std::vector<LogBatch> log;
  std::vector<Offsets> removed;
  AcquireTerms terms{.holder = {}, .batch_size = 500, .bytes_max = 1 << 20};
  Acquisition last;
  bool sends = true;  // otherwise acquire() only reserves
  base::Instant now;
  std::shared_ptr<const Holder> ann = std::make_shared<Holder>("ann", 1);
  std::shared_ptr<const Holder> bob = std::make_shared<Holder>("bob", 2);
};

TEST_F(DeliveriesTest, AwaitedRecordsHoldUpNoOthersAndOutlastALoad) {
  log[0].awaited = true;
  for (std::int64_t first = 10; first < 300; first += 10) {
    EXPECT_EQ(acquire(10), std::to_string(first) + "-" + std::to_string(first + 9) + ":1");
    settle(first, first + 9, kAccept);
    settle(first + 9, first + 10, kGap);
  }
  EXPECT_EQ(
      deliveries.unstored().ranges,
      (std::vector<StoredRange>{{span_of(10, 300), State::kArchived, 1}, {span_of(300, 301)}}));
  load(deliveries.unstored());
  EXPECT_EQ(acquire(10), "");
  EXPECT_EQ(deliveries.next_offset(), base::Offset(300));
  log[0].awaited = false;
  EXPECT_TRUE(deliveries.stop_awaiting(base::Offset(0)));
  EXPECT_EQ(acquire(50), "0-9:1");
  settle(0, 10, kAccept);
  EXPECT_EQ(start(), 300);
}

TEST_F(DeliveriesTest, AnAwaitedLetterStaysDueUntilTheLogStartPassesIt) {
  load(stored_from(0, {{span_of(0, 3), State::kArchiving, 1}}));
  const std::vector<DeadLetters> all = deliveries.dead_letters(10);
  deliveries.await(span_of(1, 2));
  deliveries.archive(all);
  EXPECT_EQ(start(), 1);
  EXPECT_TRUE(deliveries.dead_letters(10).empty());
  EXPECT_FALSE(deliveries.stop_awaiting(base::Offset(2)));
  deliveries.pass_log_start(base::Offset(2));
  EXPECT_EQ(deliveries.dead_letters(10).at(0).offsets, span_of(1, 2));
}

TEST_F(DeliveriesTest, BatchesGoWholeUnlessTheLimitIsStrict) {
  EXPECT_EQ(acquire(15), "0-19:1");
  EXPECT_EQ(last.batches, (std::vector<std::size_t>{0, 1}));
  terms.strict = true;
  EXPECT_EQ(acquire(15, bob), "20-34:1");
  EXPECT_EQ(acquire(3), "35-37:1");
  EXPECT_EQ(last.batches, (std::vector<std::size_t>{3}));
}

TEST_F(DeliveriesTest, BatchSizeCutsRangesBetweenBatches) {
  terms.batch_size = 15;
  EXPECT_EQ(acquire(50), "0-19:1 20-39:1 40-49:1");
}

TEST_F(DeliveriesTest, OnlyRecordsThatMembersHoldUseUpTheLocks) {
  EXPECT_EQ(acquire(500), "0-99:1");
  EXPECT_EQ(deliveries.next_offset(), std::nullopt);
  settle(1, 50, kAccept);
  settle(50, 100, kReject);
  EXPECT_EQ(acquire(500), "100-199:1");
  settle(100, 200, kAccept);
  EXPECT_EQ(
      deliveries.unstored().ranges,
      (std::vector<StoredRange>{{span_of(1, 200), State::kArchived, 1}, {span_of(200, 201)}}));
  settle(0, 1, kAccept);
  EXPECT_EQ(start(), 200);
}

TEST_F(DeliveriesTest, TheLeaderFinishesMarkersAndWhatCompactionHasRemoved) {
  log = {{.offsets = span_of(0, 1), .marker = true},
         {.offsets = span_of(1, 10), .sparse = true},
         {.offsets = span_of(10, 11), .marker = true}};
  removed = {span_of(1, 3), span_of(4, 6), span_of(8, 10)};
  EXPECT_EQ(acquire(0), "");
  EXPECT_EQ(start(), 3);
  EXPECT_EQ(acquire(100), "3-3:1 6-7:1");
  EXPECT_EQ(acknowledge({{span_of(3, 4), kAccept}, {span_of(6, 8), kAccept}}), ErrorCode::kNone);
  EXPECT_EQ(start(), 11);
}

TEST_F(DeliveriesTest, TheLastDeliveryIsAloneAtEveryLimit) {
  for (std::int16_t limit = 2; limit <= 10; ++limit) {
    rules.delivery_count_limit = limit;
    load(stored_from(0,
                     {{span_of(0, 10), State::kAvailable, static_cast<std::int16_t>(limit - 1)}}));
    terms.has_others = true;
    EXPECT_EQ(acquire(100), "");
    terms.has_others = false;
    EXPECT_EQ(acquire(100), "0-0:" + std::to_string(limit));
    EXPECT_TRUE(last.alone);
  }
}

// KAFKA-18936
TEST_F(DeliveriesTest, OnlyTheFirstBatchOfAResponseMayPassTheByteLimit) {
  terms.bytes_max = 50;
  EXPECT_EQ(acquire(500), "");
  EXPECT_EQ(deliveries.locked(), 0);
  terms.first_may_exceed = true;
  EXPECT_EQ(acquire(500), "0-9:1");
}

// KAFKA-19953
TEST_F(DeliveriesTest, APartOfABatchIsReleasedAlone) {
  terms.strict = true;
  EXPECT_EQ(acquire(4), "0-3:1");
  EXPECT_EQ(acquire(4, bob), "4-7:1");
  deliveries.release(bob->session, now);
  settle(1, 2, kRelease);
  EXPECT_EQ(acquire(7, bob), "1-1:2 4-7:2 8-9:1");
  EXPECT_EQ(last.batches.size(), 1U);
  EXPECT_EQ(acknowledge({{span_of(0, 1), kAccept}, {span_of(2, 4), kAccept}}), ErrorCode::kNone);
  EXPECT_EQ(start(), 1);
}

// KAFKA-18494
TEST_F(DeliveriesTest, GapsOfALoadedStateAreDeliveredAndHoldTheStart) {
  load(stored_from(
      0, {{span_of(10, 20), State::kAcknowledged, 1}, {span_of(25, 30), State::kArchived, 1}}));
  EXPECT_EQ(start(), 0);
  EXPECT_EQ(acquire(20), "0-9:1 20-24:1 30-39:1");
  settle(0, 10, kAccept);
  EXPECT_EQ(start(), 20);
}

// KAFKA-19954
TEST_F(DeliveriesTest, OverlapsOfALoadedStateAreDeliveredOnce) {
  load(stored_from(5, {{span_of(0, 15), State::kAvailable, 1},
                       {span_of(12, 18), State::kAcknowledged, 1},
                       {span_of(8, 10), State::kAvailable, 2},
                       {span_of(17, 20), State::kAcquired, 1}}));
  EXPECT_EQ(acquire(9), "5-7:2 8-9:3 10-11:2 18-19:2");
  EXPECT_EQ(acquire(1, bob), "20-29:1");
}

// KAFKA-19859
TEST_F(DeliveriesTest, TheLogStartPassesHeldRecords) {
  EXPECT_EQ(acquire(20), "0-19:1");
  deliveries.pass_log_start(base::Offset(15));
  EXPECT_EQ(start(), 15);
  settle(0, 10, kRelease);
  settle(10, 20, kRelease);
  EXPECT_EQ(acquire(1), "15-19:2");
}

// KAFKA-19476
TEST_F(DeliveriesTest, AWriteThatEndsLateDoesNotBringBackWhatTheLogStartHasPassed) {
  EXPECT_EQ(acquire(20), "0-19:1");
  settle(0, 10, kRelease);
  const std::uint64_t under_way = deliveries.version();
  deliveries.pass_log_start(base::Offset(250));
  deliveries.stored(under_way);
  pass(1min);
  EXPECT_EQ(deliveries.unstored(), stored_from(250, {{span_of(250, 251)}}));
  EXPECT_LT(deliveries.stored_version(), deliveries.version());
  EXPECT_EQ(acquire(1), "250-259:1");
}

TEST_F(DeliveriesTest, OffsetsWithoutRecordsHoldNeitherTheStartNorLocks) {
  log = {{span_of(5, 6), 100, false},
         {span_of(6, 8), 100},
         {span_of(8, 5000), 100, false},
         {span_of(7000, 7002), 100},
         {span_of(7002, 7003), 100, false}};
  EXPECT_EQ(acquire(0), "");
  EXPECT_EQ(start(), 6);
  EXPECT_EQ(acquire(2), "6-7:1");
  EXPECT_EQ(acquire(2), "7000-7001:1");
  settle(6, 7002, kAccept);
  EXPECT_EQ(start(), 7003);
}

TEST_F(DeliveriesTest, ReleasedRecordsThatCompactionTookAreArchived) {
  EXPECT_EQ(acquire(20), "0-19:1");
  settle(0, 20, kRelease);
  log.erase(log.begin());
  EXPECT_EQ(acquire(1), "10-19:2");
  EXPECT_EQ(acknowledge({{span_of(10, 15), kGap}, {span_of(15, 20), kAccept}}), ErrorCode::kNone);
  EXPECT_EQ(start(), 20);
}

TEST_F(DeliveriesTest, ARefusedAcknowledgementChangesNothing) {
  EXPECT_EQ(acknowledge({{span_of(0, 1), kAccept}}), ErrorCode::kInvalidRecordState);
  EXPECT_EQ(acquire(10), "0-9:1");
  EXPECT_EQ(acquire(10, bob), "10-19:1");
  EXPECT_EQ(acknowledge({{span_of(0, 11), kAccept}}), ErrorCode::kInvalidRecordState);
  EXPECT_EQ(acknowledge({{span_of(0, 5), kAccept}, {span_of(4, 6), kReject}}),
            ErrorCode::kInvalidRecordState);
  EXPECT_EQ(acknowledge({{span_of(10, 21), kAccept}}, "bob"), ErrorCode::kInvalidRequest);
  rules.renews = false;
  EXPECT_EQ(acknowledge({{span_of(0, 1), kAccept}, {span_of(1, 2), kRenew}}),
            ErrorCode::kInvalidRecordState);
  EXPECT_EQ(deliveries.version(), 0U);
  EXPECT_EQ(deliveries.locked(), 20);
}

TEST_F(DeliveriesTest, ALockExpiresUnlessItIsRenewed) {
  EXPECT_EQ(acquire(10), "0-9:1");
  pass(20s);
  settle(3, 5, kRenew);
  EXPECT_EQ(deliveries.version(), 0U);
  pass(10s);
  EXPECT_EQ(deliveries.take_tally().expired, 8);
  EXPECT_EQ(deliveries.wake_at(), now + 20s);
  EXPECT_EQ(acknowledge({{span_of(0, 1), kAccept}}), ErrorCode::kInvalidRecordState);
  EXPECT_EQ(acquire(1, bob), "0-2:2 5-9:2");
  settle(3, 5, kAccept);
}

TEST_F(DeliveriesTest, RecordsThatKeepFailingComeInSmallerGroupsAndEndAtTheLimit) {
  for (const std::string_view expected : {"0-9:1", "0-9:2", "0-9:3", "0-4:4", "0-0:5"}) {
    EXPECT_EQ(acquire(10), expected);
    pass(30s);
  }
  EXPECT_EQ(start(), 1);
  EXPECT_EQ(deliveries.take_tally().at_limit, 1);
  terms.has_records = true;
  EXPECT_EQ(acquire(10), "");
}

// Guards: queue
TEST_F(DeliveriesTest, OnlyAResponseThatIsSentCounts) {
  sends = false;
  EXPECT_EQ(acquire(10), "0-9:1");
  pass(1h);
  EXPECT_EQ(acknowledge({{span_of(0, 10), kRelease}}), ErrorCode::kInvalidRecordState);
  deliveries.give_back(*ann);
  EXPECT_EQ(acquire(10, bob), "0-9:1");
  deliveries.give_back(*ann);
  EXPECT_EQ(deliveries.locked(), 10);
  deliveries.release(bob->session, now);
  EXPECT_FALSE(deliveries.deliver(*bob, last.ranges, now));
  EXPECT_EQ(deliveries.version(), 0U);
  EXPECT_EQ(acquire(10), "0-9:1");
  deliveries.pass_log_start(base::Offset(3));
  EXPECT_FALSE(deliveries.deliver(*ann, last.ranges, now));
}

TEST_F(DeliveriesTest, ALockBeginsWhenTheResponseIsSent) {
  sends = false;
  EXPECT_EQ(acquire(10), "0-9:1");
  pass(29s);
  EXPECT_TRUE(deliveries.deliver(*ann, last.ranges, now));
  EXPECT_EQ(deliveries.wake_at(), now + 30s);
  deliveries.give_back(*ann);
  EXPECT_EQ(deliveries.locked(), 10);
}

TEST_F(DeliveriesTest, AStateOfAnotherLeaderShowsByWhatItHasFinished) {
  EXPECT_EQ(acquire(20), "0-19:1");
  settle(0, 2, kAccept);
  settle(5, 8, kAccept);
  const auto finished = [](std::int64_t first, std::int64_t end) {
    return stored_from(0, {{span_of(first, end), State::kAcknowledged, 1}});
  };
  EXPECT_FALSE(deliveries.is_behind(deliveries.unstored()));
  EXPECT_FALSE(deliveries.is_behind(finished(0, 2)));
  EXPECT_TRUE(deliveries.is_behind(finished(5, 9)));
  EXPECT_TRUE(deliveries.is_behind(finished(20, 21)));
  EXPECT_TRUE(deliveries.is_behind(stored_from(3)));
}

TEST_F(DeliveriesTest, LettersThatWaitHoldUpNothing) {
  rules.dead_letters = true;
  for (std::int64_t next = 0; next < 300; next += 100) {
    ASSERT_NE(acquire(100), "");
    settle(next, next + 100, next == 0 ? kReject : kAccept);
  }
  EXPECT_EQ(start(), 0);
}

TEST_F(DeliveriesTest, AtTheLimitOfRangesOnlyTheFirstUnfinishedRecordsAreDelivered) {
  constexpr auto kRanges = std::int64_t{kStoredRangesMax};
  rules.locks_max = 2;
  log = {{span_of(0, 3 * kRanges), 100}};
  Stored stored = stored_from(0);
  for (std::int64_t at = 1; at < 2 * kRanges; at += 2) {
    stored.ranges.push_back({span_of(at, at + 1), State::kAcknowledged, 1});
  }
  load(stored);
  EXPECT_EQ(acquire(100), "0-0:1 2-2:1");
  settle(2, 3, kRelease);
  EXPECT_EQ(deliveries.horizon(), base::Offset(3));
  EXPECT_EQ(acquire(100), "2-2:2");
  EXPECT_EQ(acknowledge({{span_of(0, 1), kAccept}, {span_of(2, 3), kAccept}}), ErrorCode::kNone);
  EXPECT_EQ(deliveries.horizon(), base::Offset(7));
  deliveries.pass_log_start(base::Offset(2000));
  EXPECT_EQ(deliveries.horizon(), std::nullopt);
  EXPECT_TRUE(deliveries.set_short_of_memory(true));
  EXPECT_EQ(deliveries.horizon(), base::Offset(2003));
}

TEST_F(DeliveriesTest, ChangesAreWrittenUntilOneWriteSucceeds) {
  EXPECT_EQ(acquire(20), "0-19:1");
  settle(0, 2, kAccept);
  settle(5, 7, kRelease);
  settle(8, 9, kReject);
  EXPECT_EQ(acquire(1, bob), "5-6:2");
  const Stored expected{base::Offset(2),
                        1,
                        {{span_of(5, 7), State::kAvailable, 1},
                         {span_of(8, 9), State::kArchived, 1},
                         {span_of(20, 21)}}};
  EXPECT_EQ(deliveries.unstored(), expected);
  deliveries.stored(deliveries.version());
  EXPECT_EQ(deliveries.unstored().ranges, (std::vector<StoredRange>{{span_of(20, 21)}}));
}

// KAFKA-20678: a letter whose record cannot be read now stays due, however long.
TEST_F(DeliveriesTest, ADeadLetterIsDueFromItsStoredStateUntilItIsWritten) {
  rules.dead_letters = true;
  EXPECT_EQ(acquire(10), "0-9:1");
  EXPECT_EQ(acknowledge({{span_of(0, 3), kReject}, {span_of(3, 10), kAccept}}), ErrorCode::kNone);
  EXPECT_TRUE(deliveries.dead_letters(10).empty());
  load(deliveries.unstored());
  pass(24h);
  deliveries.pass_log_start(base::Offset(50));
  EXPECT_EQ(start(), 0);
  EXPECT_EQ(acquire(1), "50-59:1");
  const std::vector<DeadLetters> letters = deliveries.dead_letters(2);
  ASSERT_EQ(letters.size(), 1U);
  EXPECT_EQ(letters[0].offsets, span_of(0, 2));
  EXPECT_TRUE(letters[0].rejected);
  deliveries.archive(letters);
  EXPECT_EQ(start(), 2);
  deliveries.archive(deliveries.dead_letters(2));
  EXPECT_EQ(start(), 50);
}

TEST(ShareTruncation, OffsetsThatANewLeaderGivesAgainAreDeliveredAgain) {
  const StoredRange mark{span_of(40, 41)};
  const StoredRange accepted{span_of(20, 40), State::kAcknowledged, 1};
  const Stored stored = stored_from(10, {accepted, mark});
  const base::Offset log_end(100);
  EXPECT_EQ(without_truncated(stored, base::Offset(40), log_end), std::nullopt);
  EXPECT_EQ(without_truncated(stored, base::Offset(30), log_end),
            stored_from(10, {{span_of(20, 30), State::kAcknowledged, 1}}));
  EXPECT_EQ(without_truncated(stored, base::Offset(5), log_end), stored_from(5));
}

TEST(ShareTruncation, AStartOffsetThatAnAdminHasSetBelongsToNoEpoch) {
  EXPECT_EQ(without_truncated(stored_from(90), base::Offset(5), base::Offset(100)), std::nullopt);
  EXPECT_EQ(without_truncated(stored_from(90), base::Offset(5), base::Offset(80)), stored_from(80));
}

TEST(ShareBatches, AreCutIntoRunsOrRefused) {
  std::vector<Acknowledgement> runs;
  const auto add = [&runs](std::int64_t first, std::int64_t last, std::vector<std::int8_t> types) {
    return add_batch(runs, base::Offset(first), base::Offset(last), types, false);
  };
  EXPECT_TRUE(add(0, 3, {1, 1, 2, 1}));
  EXPECT_TRUE(add(4, 9, {1}));
  EXPECT_FALSE(add(8, 12, {1}));
  EXPECT_FALSE(add(12, 11, {1}));
  EXPECT_FALSE(add(10, 12, {}));
  EXPECT_FALSE(add(10, 12, {1, 1}));
  EXPECT_FALSE(add(10, 10, {4}));
  EXPECT_FALSE(add(10, 10, {-1}));
  EXPECT_FALSE(add(10, INT64_MAX, {1}));
  EXPECT_EQ(runs,
            (std::vector<Acknowledgement>{
                {span_of(0, 2), kAccept}, {span_of(2, 3), kRelease}, {span_of(3, 10), kAccept}}));
}

}  // namespace
}  // namespace moldau::share
