// Records that wait: back-off, the window, order and delay, and what other features do to them.
#include "share/schedule.h"

#include <limits>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "share/deliveries.h"

namespace moldau::share {
namespace {

using namespace std::chrono_literals;
using enum AckType;

class ScheduleTest : public testing::Test {
 protected:
  static Offsets between(std::int64_t first, std::int64_t end) {
    return {base::Offset(first), base::Offset(end)};
  }

  // One character for each offset: its key, '.' for a record without one, '-' for no record, and
  // '?' for an awaited one.
  void begin(std::string log) {
    keys = std::move(log);
    load({});
  }
  void load(const Stored& stored) { deliveries = Deliveries(stored, rules, now); }

  void learn() {
    Outline outline{between(0, std::ssize(keys))};
    for (std::int64_t at = 0; const char key : keys) {
      const base::Offset offset(at++);
      if (key == '?') outline.awaited.push_back({offset, offset + 1});
      if (key == '?' || key == '-') continue;
      outline.records.push_back({offset, base::Timestamp(times[offset.value()]),
                                 key == '.' ? kNoKey : static_cast<std::uint64_t>(key)});
    }
    deliveries.learn(outline, runs_max);
  }

  // The offsets that one fetch gets.
  std::string fetch(base::Offset from = base::Offset(0)) {
    deliveries.set_rules(rules);
    deliveries.expire(now);
    learn();
    const std::vector<LogBatch> log{{between(0, std::ssize(keys)), 1}};
    const Acquisition got = deliveries.acquire(
        {log[0].offsets, log, removed},
        {.holder = member, .records_max = 1000, .strict = true, .bytes_max = 1, .from = from});
    EXPECT_TRUE(deliveries.deliver(*member, got.ranges, now));
    std::string text;
    for (const Acquired& range : got.ranges) {
      for (base::Offset at = range.offsets.first; at < range.offsets.end; at += 1) {
        text += (text.empty() ? "" : " ") + std::to_string(at.value());
      }
    }
    return text;
  }
  void say(AckType type, std::int64_t first, std::int64_t count = 1) {
    const std::vector<Acknowledgement> runs{{between(first, first + count), type}};
    EXPECT_TRUE(deliveries.acknowledge("ann", runs, now));
  }

  Rules rules{.lock_duration = 30s,
              .delivery_count_limit = 5,
              .locks_max = 100,
              .backoff_max = 5s,
              .ordered = true};
  Deliveries deliveries{{}, rules, {}};
  std::string keys;
  std::vector<Offsets> removed;
  std::size_t runs_max = kScheduledRunsMax;
  std::map<std::int64_t, std::int64_t> times;
  base::Instant now;
  std::shared_ptr<const Holder> member = std::make_shared<Holder>("ann", 1);
};

TEST_F(ScheduleTest, TheBackoffDoublesUpToItsLimitAndBeginsAgainWithALoad) {
  rules.ordered = false;
  rules.backoff = 2s;
  begin(".");
  for (const base::Duration wait : {2s, 4s, 5s}) {
    EXPECT_EQ(fetch(), "0");
    say(kRelease, 0);
    EXPECT_EQ(deliveries.wake_at(), now + wait);
    now = now + wait - 1ms;
    EXPECT_EQ(fetch(), "");
    EXPECT_EQ(deliveries.waiting(), Waiting{.backoff = 1});
    now = now + 1ms;
  }
  deliveries.expire(now);
  EXPECT_TRUE(deliveries.has_retries());
  load(deliveries.unstored());
  EXPECT_EQ(deliveries.wake_at(), now + 5s);
  rules.backoff = 0s;
  EXPECT_EQ(fetch(), "0") << "a change applies at once";
}

TEST_F(ScheduleTest, ARemovedRecordIsFinishedOnceNoMemberHoldsIt) {
  begin("aaab");
  EXPECT_EQ(fetch(), "0 3");
  EXPECT_EQ(deliveries.locked_at("ann"), now);
  EXPECT_FALSE(deliveries.locked_at("bob"));
  removed = {between(0, 2)};
  EXPECT_EQ(fetch(), "");
  say(kRelease, 0);
  EXPECT_EQ(fetch(), "") << "it only finishes the two";
  EXPECT_EQ(fetch(), "2");
}

TEST_F(ScheduleTest, ALostLockCostsABackoffAndAnUnsentResponseNone) {
  rules.backoff = 1s;
  begin(".");
  learn();
  const std::vector<LogBatch> log{{between(0, 1), 1}};
  const AcquireTerms terms{.holder = member, .records_max = 1, .bytes_max = 1};
  EXPECT_EQ(deliveries.acquire({log[0].offsets, log}, terms).records, 1);
  deliveries.give_back(*member);
  EXPECT_EQ(fetch(), "0");
  deliveries.release(member->session, now);
  EXPECT_EQ(deliveries.wake_at(), now + 1s);
  now = now + 1s;
  EXPECT_EQ(fetch(), "0");
  now = now + rules.lock_duration;
  EXPECT_EQ(fetch(), "");
  EXPECT_EQ(deliveries.wake_at(), now + 2s);
}

TEST_F(ScheduleTest, RecordsInTheirBackoffTakeNoLocksAndFinishedOnesAreJoined) {
  for (const bool ordered : {false, true}) {
    rules.ordered = ordered;
    rules.backoff = 1s;
    rules.locks_max = 2;
    begin(std::string(1000, '.'));
    for (std::int64_t at = 0; at < 1000; at += 2) {
      ASSERT_EQ(fetch(), std::to_string(at) + " " + std::to_string(at + 1));
      say(at < 10 ? kRelease : kAccept, at);
      say(at < 10 ? kRelease : kReject, at + 1);
    }
    EXPECT_EQ(deliveries.waiting(), Waiting{.backoff = 10});
    EXPECT_EQ(deliveries.unstored().ranges.size(), 3u) << "with the end mark";
  }
}

TEST_F(ScheduleTest, AKeyGivesOneRecordAtATimeAndContinuesAfterEachEnd) {
  rules.delivery_count_limit = 2;
  begin("aab..aa");
  EXPECT_EQ(fetch(), "0 2 3 4");
  EXPECT_EQ(deliveries.waiting(), Waiting{.key = 3});
  say(kAccept, 0);
  EXPECT_EQ(deliveries.fence(), deliveries.version());
  deliveries.stored(deliveries.version());
  EXPECT_EQ(deliveries.fence(), std::nullopt);
  EXPECT_EQ(fetch(base::Offset(7)), "") << "the batches of a response ascend";
  EXPECT_EQ(fetch(), "1");
  say(kReject, 1);
  for (int delivery = 0; delivery < 2; ++delivery) {
    EXPECT_EQ(fetch(), "5");
    say(kRelease, 5);
  }
  EXPECT_EQ(fetch(), "6");
}

TEST_F(ScheduleTest, ARecordComesAtItsTimeAndHoldsUpOnlyItsKey) {
  rules.delay = 10ms;
  times = {{0, 500}, {1, 100}, {2, 100}, {3, std::numeric_limits<std::int64_t>::max()}, {4, -1}};
  begin("aabcd");
  deliveries.set_time(base::Timestamp(109));
  EXPECT_EQ(fetch(), "4");
  EXPECT_EQ(deliveries.next_due(), base::Timestamp(110));
  EXPECT_TRUE(deliveries.set_time(base::Timestamp(110)));
  EXPECT_EQ(fetch(), "2");
  EXPECT_EQ(deliveries.waiting(), (Waiting{.delay = 2, .key = 1}));
  deliveries.set_time(base::Timestamp(510));
  deliveries.set_time(base::Timestamp(509));
  EXPECT_EQ(fetch(), "") << "the clock was set back";
  rules.ordered = false;
  EXPECT_EQ(fetch(), "1");
}

TEST_F(ScheduleTest, RecordsThatWaitHoldUpNoOtherAndNeighboursShareARun) {
  begin(std::string(25'500, 'a') + "bc");
  EXPECT_EQ(fetch(), "0 25500 25501");
  EXPECT_EQ(deliveries.schedule().size(), 102u);
  EXPECT_EQ(deliveries.waiting(), Waiting{.key = 25'499});

  rules.ordered = false;
  rules.delay = 0ms;
  for (std::int64_t at = 0; at < 25'500; ++at) times[at] = 25'500 - at;
  load({});
  EXPECT_EQ(fetch(), "25500 25501");
  deliveries.set_time(base::Timestamp(2));
  EXPECT_EQ(fetch(), "25498 25499");
  EXPECT_EQ(deliveries.waiting(), Waiting{.delay = 25'498});
}

TEST_F(ScheduleTest, FinishedRecordsAmongManyThatWaitStayFinished) {
  constexpr std::int64_t kPairs = 50;
  rules.locks_max = 2;
  std::string log;
  Stored stored;
  for (std::int64_t pair = 0; pair < kPairs; ++pair) {
    log += "a.";
    stored.ranges.push_back({between((2 * pair) + 1, (2 * pair) + 2), State::kAcknowledged, 1});
  }
  keys = log;
  load(stored);
  for (std::int64_t pair = 0; pair < kPairs; ++pair) {
    if (pair == 20) deliveries.forget_outlines();
    ASSERT_EQ(fetch(), std::to_string(2 * pair));
    EXPECT_FALSE(deliveries.is_behind(stored));
    EXPECT_EQ(deliveries.unstored().complete, kPairs - pair);
    say(kAccept, 2 * pair);
    EXPECT_EQ(deliveries.stored_ranges(), static_cast<std::size_t>(kPairs - pair - 1));
  }
  EXPECT_EQ(deliveries.start().value(), 2 * kPairs);
}

TEST_F(ScheduleTest, AFullScheduleLearnsMoreWhenRecordsAreFinished) {
  runs_max = 4;
  begin("ababc");
  EXPECT_EQ(fetch(), "0 1");
  EXPECT_EQ(deliveries.unknown_offset(), base::Offset(4));
  say(kAccept, 0);
  EXPECT_EQ(fetch(), "2 4");
}

TEST_F(ScheduleTest, AKeyJustAheadWaitsOnlyForRecordsInMotion) {
  rules.locks_max = 3;
  begin("aaab");
  EXPECT_EQ(fetch(), "0");
  EXPECT_EQ(fetch(), "");
  EXPECT_EQ(deliveries.wake_at(), now + 50ms);
  now = now + 50ms;
  EXPECT_EQ(fetch(), "3");
}

TEST_F(ScheduleTest, MarkersAmongWaitingRecordsAddNoRanges) {
  begin("a-a-a-a-b");
  EXPECT_EQ(fetch(), "0 8");
  EXPECT_EQ(deliveries.stored_ranges(), 3u) << "the two that are held, and the first marker";
}

TEST_F(ScheduleTest, AHeldRecordThatTheLogLacksIsAwaitedAndNotFinished) {
  begin("ab");
  EXPECT_EQ(fetch(), "0 1");
  keys = "?b";
  deliveries.forget_outlines();
  EXPECT_EQ(fetch(), "");
  now = now + rules.lock_duration;
  EXPECT_EQ(fetch(), "");
  EXPECT_EQ(deliveries.start().value(), 0);
}

// Markers, aborted records, and what compaction has removed.
TEST_F(ScheduleTest, OffsetsWithoutARecordHoldUpNothing) {
  begin("--a----a--b-");
  EXPECT_EQ(fetch(), "2 10");
  say(kAccept, 2);
  say(kAccept, 10);
  EXPECT_EQ(fetch(), "7");
  say(kAccept, 7);
  EXPECT_EQ(deliveries.start().value(), 12);
}

TEST_F(ScheduleTest, ARecordThatIsAbortedOrCompactedLaterFreesItsKey) {
  begin("aaaa");
  EXPECT_EQ(fetch(), "0");
  say(kGap, 0);
  keys = "--aa";
  deliveries.forget_outlines();
  EXPECT_EQ(fetch(), "2");
}

TEST_F(ScheduleTest, RetentionAndTrimsFreeAKey) {
  rules.backoff = 1s;
  begin("aaa");
  EXPECT_EQ(fetch(), "0");
  say(kRelease, 0);
  deliveries.pass_log_start(base::Offset(2));
  EXPECT_EQ(fetch(), "2");
  EXPECT_EQ(deliveries.waiting(), Waiting());
}

TEST_F(ScheduleTest, ARecordThatWaitsForItsLetterIsFinished) {
  rules.dead_letters = true;
  rules.locks_max = 1;
  begin("aa");
  EXPECT_EQ(fetch(), "0");
  say(kReject, 0);
  EXPECT_EQ(fetch(), "1");
  EXPECT_EQ(deliveries.archiving(), 1);
}

TEST_F(ScheduleTest, LettersThatPileUpStopThePartitionInTheEnd) {
  rules.dead_letters = true;
  rules.locks_max = 1;
  begin(std::string(kStoredRangesMax + 9, 'a'));
  Stored stored;
  // Neighbours with one count would be joined.
  std::int64_t rejected = 0;
  for (; rejected < std::int64_t{kStoredRangesMax} - 5; ++rejected) {
    const auto count = static_cast<std::int16_t>(1 + (rejected % 2));
    stored.ranges.push_back({between(rejected, rejected + 1), State::kArchiving, count});
  }
  load(stored);
  while (!fetch().empty()) say(kReject, rejected++);
  EXPECT_EQ(rejected, std::int64_t{kStoredRangesMax});
}

TEST_F(ScheduleTest, AnAwaitedRecordHoldsUpAnOrderButNoDelay) {
  begin("a?bc");
  EXPECT_EQ(fetch(), "0");
  EXPECT_EQ(deliveries.next_offset(), std::nullopt);
  keys = "abbc";
  EXPECT_TRUE(deliveries.stop_awaiting(base::Offset(0)));
  EXPECT_EQ(fetch(), "1 3");

  rules.ordered = false;
  rules.delay = 0ms;
  begin("a?bc");
  EXPECT_EQ(fetch(), "0 2 3");
}

TEST_F(ScheduleTest, AnOrderThatIsTurnedOnWaitsForRecordsThatMembersHold) {
  rules.ordered = false;
  begin("ab");
  EXPECT_EQ(fetch(), "0 1");
  rules.ordered = true;
  keys = "abac";
  EXPECT_EQ(fetch(), "3");
}

}  // namespace
}  // namespace moldau::share
