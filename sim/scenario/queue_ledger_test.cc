#include "sim/scenario/queue_ledger.h"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

using client::Verdict;

class QueueLedgerTest : public ::testing::Test {
 protected:
  static constexpr JobPlace kJob{.partition = base::PartitionIndex(0), .offset = base::Offset(7)};

  static base::Instant at(int ms) { return {std::chrono::milliseconds(ms)}; }
  static QueueLedger::Delivery delivery(std::string member, int ms, int count = 1) {
    return {.member = std::move(member),
            .place = kJob,
            .value = "job",
            .count = count,
            .asked = at(ms - 1),
            .received = at(ms),
            .lock_time = std::chrono::seconds(1)};
  }
  void say(std::string member, int received, int sent, Verdict verdict, int epoch = 0) {
    ledger_.decided(kJob, verdict);
    ledger_.responded({.member = std::move(member),
                       .place = kJob,
                       .received = at(received),
                       .verdict = verdict,
                       .sent = at(sent),
                       .ended = at(sent + 1),
                       .epoch = base::LeaderEpoch(epoch)});
  }
  void use(QueueRules rules) { ledger_ = QueueLedger("g", rules, problems_); }
  void judge(const std::map<JobPlace, int>& letters = {}) {
    ledger_.judge({.values = {{kJob, "job"}}}, letters);
  }
  // Since the last call.
  std::string found() {
    std::string all;
    for (const std::string& text : problems_.texts()) all += text.substr(text.find(": ") + 2);
    problems_ = Problems();
    return all;
  }

  Problems problems_;
  QueueLedger ledger_{"g", {.delivery_limit = 3}, problems_};
};

TEST_F(QueueLedgerTest, DemandsTheRecordAtAReusedOffset) {
  QueueLedger::Delivery lost = delivery("a", 100);
  lost.value = "lost";
  ledger_.delivered(lost);
  say("a", 100, 150, Verdict::kAccept);
  ledger_.truncated({.partition = kJob.partition, .offset = kJob.offset + 1});
  EXPECT_FALSE(ledger_.is_reused(kJob));
  ledger_.truncated(kJob);
  EXPECT_TRUE(ledger_.is_reused(kJob));
  judge();
  EXPECT_EQ(found(), "job is lost: nobody accepted or rejected it in 0 deliveries");
  ledger_.delivered(delivery("b", 300));
  say("b", 300, 350, Verdict::kAccept);
  judge();
  EXPECT_EQ(found(), "");
}

TEST_F(QueueLedgerTest, FindsARecordAfterALaterOneOfItsKey) {
  use({.delivery_limit = 3, .ordered = true});
  QueueLedger::Delivery later = delivery("b", 200);
  later.place.offset += 1;
  ledger_.delivered(delivery("a", 100));
  ledger_.delivered(later);
  QueueLedger::Delivery overtaken = delivery("a", 250, 2);
  overtaken.asked = at(150);
  ledger_.delivered(overtaken);
  EXPECT_EQ(found(), "") << "its response may have been under way";
  ledger_.delivered(delivery("a", 300, 3));
  EXPECT_EQ(found(), "out of order at 300 ms: offset 8 of its key was delivered at 200 ms");
}

TEST_F(QueueLedgerTest, FindsARecordThatComesEarly) {
  using namespace std::chrono_literals;
  use({.delivery_limit = 3, .backoff = 100ms});
  ledger_.delivered(delivery("a", 100));
  say("a", 100, 150, Verdict::kRelease);
  ledger_.delivered(delivery("a", 250, 2));
  say("a", 250, 260, Verdict::kRelease);
  EXPECT_EQ(found(), "");
  ledger_.delivered(delivery("a", 300, 3));
  EXPECT_EQ(found(), "delivered in its back-off at 300 ms, released at 260 ms");
  use({.delay = 5ms});
  ledger_.delivered(delivery("a", 400));
  EXPECT_EQ(found(), "delivered 5 ms early");
}

TEST_F(QueueLedgerTest, FindsTwoLocksAtOnce) {
  ledger_.delivered(delivery("a", 100));
  ledger_.delivered(delivery("b", 200, 2));
  say("b", 200, 250, Verdict::kRelease);
  EXPECT_EQ(found(), "") << "the session of a may be lost";
  say("a", 100, 300, Verdict::kRelease);
  EXPECT_EQ(found(), "locked twice at 200 ms, for b and a");
}

TEST_F(QueueLedgerTest, AllowsALockAfterAnExpiryOrInAnotherEpoch) {
  ledger_.delivered(delivery("a", 100));
  ledger_.delivered(delivery("b", 1200, 2));
  ledger_.delivered(delivery("c", 1250, 2));
  say("a", 100, 1290, Verdict::kRenew);
  say("a", 100, 1300, Verdict::kRelease);
  say("b", 1200, 1300, Verdict::kRelease);
  say("c", 1250, 1300, Verdict::kRelease, 1);
  EXPECT_EQ(found(), "");
}

TEST_F(QueueLedgerTest, CountsARenewedLock) {
  ledger_.delivered(delivery("a", 100));
  say("a", 100, 900, Verdict::kRenew);
  ledger_.delivered(delivery("b", 1200, 2));
  say("b", 1200, 1300, Verdict::kRelease);
  say("a", 100, 1500, Verdict::kAccept);
  EXPECT_EQ(found(), "locked twice at 1200 ms, for b and a");
}

TEST_F(QueueLedgerTest, FindsADeliveryAfterAConfirmedEnd) {
  ledger_.delivered(delivery("a", 100));
  say("a", 100, 110, Verdict::kReject);
  QueueLedger::Delivery again = delivery("b", 200, 2);
  again.asked = at(105);
  ledger_.delivered(again);
  EXPECT_EQ(found(), "") << "it was asked for before";
  ledger_.delivered(delivery("b", 300, 2));
  EXPECT_EQ(found(), "delivered again at 300 ms, after the reject that was confirmed at 111 ms");
}

TEST_F(QueueLedgerTest, FindsAnAbortedRecordOnlyUnderReadCommitted) {
  QueueLedger::Delivery aborted = delivery("a", 100);
  aborted.commit_asked = false;
  ledger_.delivered(aborted);
  EXPECT_EQ(found(), "");
  use({.read_committed = true});
  ledger_.delivered(aborted);
  EXPECT_EQ(found(), "job is delivered, and is aborted or open");
  ledger_.judge({.whole = {{kJob.partition, {.first = kJob.offset, .end = kJob.offset + 1}}}}, {});
  EXPECT_EQ(found(), "job was delivered, and is aborted or not in the log");
}

TEST_F(QueueLedgerTest, WantsALetterAtTheLimitAlsoWithoutATopicOfTheGroup) {
  ledger_.delivered(delivery("a", 100));
  judge();
  EXPECT_EQ(found(), "job is lost: nobody accepted or rejected it in 1 deliveries");
  ledger_.delivered(delivery("a", 2000, 3));
  judge();
  EXPECT_EQ(found(), "job was given up, and has no dead letter");
  judge({{kJob, 3}});
  EXPECT_EQ(found(), "");
}

TEST_F(QueueLedgerTest, FindsAnOrderedRecordThatComesAgainWithinItsLock) {
  use({.delivery_limit = 3, .ordered = true});
  ledger_.delivered(delivery("a", 100));
  ledger_.delivered(delivery("b", 1200));
  ledger_.worked("a", kJob, at(100), at(1500));
  EXPECT_EQ(found(), "") << "the lock had expired";
  ledger_.delivered(delivery("c", 1600));
  ledger_.worked("b", kJob, at(1200), at(1700));
  EXPECT_EQ(found(), "overtaken at 1600 ms by c, while b worked under its lock");
}

TEST_F(QueueLedgerTest, WantsADeadLetterForWhatWasGivenUpAndNoOther) {
  use({.dead_letters = true, .delivery_limit = 3});
  ledger_.delivered(delivery("a", 100));
  judge({{kJob, 3}});
  EXPECT_EQ(found(), "");
  judge({{kJob, 2}});
  EXPECT_EQ(found(), "it has a dead letter after 2 deliveries, and nobody rejected it");
  ledger_.decided(kJob, Verdict::kReject);
  judge();
  EXPECT_EQ(found(), "job was given up, and has no dead letter");
  say("a", 100, 5000, Verdict::kAccept);
  judge({{kJob, 3}});
  EXPECT_EQ(found(), "") << "the lock had expired";
  say("a", 100, 110, Verdict::kAccept);
  judge({{kJob, 3}});
  EXPECT_EQ(found(), "it has a dead letter, and its accept was confirmed");
}

TEST_F(QueueLedgerTest, AfterAnOutageOnlyWhatMembersGotCounts) {
  for (const int ms : {10, 20, 30}) ledger_.fetch_lost(at(ms));
  ledger_.outage_ended(at(40));
  ledger_.delivered(delivery("a", 50, 3));
  judge({{kJob, 3}});
  EXPECT_EQ(found(), "counted unseen in an outage: 3 deliveries, and members had 1");
}

}  // namespace
}  // namespace moldau::sim
