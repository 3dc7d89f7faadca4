#include "txn/internal/promotion.h"

#include <gtest/gtest.h>

namespace moldau::txn {
namespace {

class Arrival : public testing::Test {
 protected:
  using enum wire::ErrorCode;
  static constexpr Producer kOld{.id = base::ProducerId(7), .epoch = base::ProducerEpoch(5)};
  static constexpr base::ProducerId kNewId{900};

  Reply ask(decltype(Request::body) body) {
    const Verdict verdict =
        decide_at_promotion(
            known_ ? &*known_ : nullptr, {.id = {}, .body = std::move(body), .past = past_},
            {.wall = now_, .feature_level = 2, .unused_id = kNewId}, base::Milliseconds64(1000))
            .value();
    if (verdict.changed) known_ = verdict.changed;
    return verdict.reply;
  }
  wire::ErrorCode commit(std::int16_t version) {
    return ask(End{.producer = kOld, .commit = true, .version = version}).error;
  }

  base::Timestamp now_{200};
  std::optional<Transaction> known_;
  Past past_{.promoted = base::Timestamp(100), .epoch = kOld.epoch, .committed = true};
};

TEST_F(Arrival, AbortsAndGetsOneNewId) {
  EXPECT_EQ(ask(Add{.producer = kOld}).error, kMustAbort);
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(ask(End{.producer = kOld, .version = 2}).producer.id, kNewId);
  const Producer stale{.id = kOld.id, .epoch = base::ProducerEpoch(4)};
  EXPECT_EQ(ask(Init{.current = stale}).error, kProducerFenced);
}

TEST_F(Arrival, HearsOnlyTheOutcomeThatTheLogsProve) {
  EXPECT_EQ(commit(2), kMustAbort);
  EXPECT_EQ(commit(0), kInvalidTxnState);
  past_.epoch = base::ProducerEpoch(6);
  EXPECT_EQ(commit(2), kNone);
  past_.aborted = true;
  EXPECT_EQ(commit(2), kInvalidTxnState);
  past_.committed = false;
  EXPECT_EQ(commit(0), kMustAbort);
  EXPECT_EQ(commit(2), kMustAbort);
  past_.complete = false;
  EXPECT_EQ(commit(2), kCoordinatorLoadInProgress);
}

TEST_F(Arrival, HearsFromTheSourceWhatTheLogsDoNotProve) {
  past_.link = "eu";
  EXPECT_EQ(commit(0), kInvalidTxnState);
  EXPECT_EQ(commit(2), kInvalidTxnState);
  past_.source = {.entry = Transaction{.producer = kOld, .state = State::kCompleteCommit}};
  EXPECT_EQ(commit(0), kNone);
  EXPECT_EQ(commit(2), kMustAbort);
  past_.source = {.silent = true};
  EXPECT_EQ(commit(0), kCoordinatorLoadInProgress);
  now_ = base::Timestamp(100'000);
  EXPECT_EQ(commit(0), kInvalidTxnState);
}

TEST_F(Arrival, WaitsForThePromotion) {
  past_ = {.mirrors = true, .in_mirrors = true};
  EXPECT_EQ(ask(End{.producer = kOld, .version = 2}).error, kCoordinatorLoadInProgress);
  past_.in_mirrors = false;
  EXPECT_EQ(commit(2), kCoordinatorLoadInProgress);
}

TEST_F(Arrival, ReplacesAnEntryOnlyIfThatIsFromBeforeThePromotion) {
  known_ = {.producer = {.id = base::ProducerId(1)},
            .state = State::kOngoing,
            .started = base::Timestamp(150)};
  EXPECT_EQ(ask(Init{.current = kOld}).error, kProducerFenced);
  known_->started = base::Timestamp(50);
  EXPECT_EQ(ask(Init{.current = kOld}).error, kConcurrentTransactions);
  known_ = completed(*known_, base::Timestamp(200));
  EXPECT_EQ(ask(Init{.current = kOld}).producer.id, kNewId);
}

TEST_F(Arrival, DoesNotWaitForMirrorsThatAPromotionHasLeft) {
  past_ = {.mirrors = true, .promoted = base::Timestamp(100)};
  EXPECT_EQ(commit(2), kCoordinatorLoadInProgress);
  now_ = base::Timestamp(100'000);
  EXPECT_EQ(commit(2), kInvalidTxnState);
  past_.in_mirrors = true;
  EXPECT_EQ(commit(2), kCoordinatorLoadInProgress);
}

TEST_F(Arrival, WithoutATraceReplacesOnlyAnIdOfAnotherCluster) {
  past_ = {.promoted = base::Timestamp(100)};
  known_ = {.producer = {.id = base::ProducerId(8)}, .updated = base::Timestamp(50)};
  EXPECT_EQ(ask(Init{.current = kOld}).error, kProducerFenced);
  known_->producer.id = base::ProducerId(std::int64_t{1} << 50);
  EXPECT_EQ(ask(Init{.current = kOld}).producer.id, kNewId);
}

TEST_F(Arrival, StaysFencedByASuccessorAtTheFormerWriter) {
  past_.epoch = base::ProducerEpoch(6);
  EXPECT_EQ(ask(Add{.producer = kOld}).error, kProducerFenced);
}

}  // namespace
}  // namespace moldau::txn
