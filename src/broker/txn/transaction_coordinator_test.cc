// The coordinator with a log that commits when the test says so, and markers that the test writes.
#include "txn/transaction_coordinator.h"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "txn/transaction_record.h"

namespace moldau::txn {
namespace {

using namespace std::chrono_literals;
using enum wire::ErrorCode;

Partitions of(std::initializer_list<std::int32_t> indexes) {
  Partitions partitions;
  for (const std::int32_t index : indexes) {
    partitions.insert({.topic = base::TopicName("t"), .partition = base::PartitionIndex(index)});
  }
  return partitions;
}

Producer producer_of(std::int64_t id, std::int16_t epoch) {
  return {.id = base::ProducerId(id), .epoch = base::ProducerEpoch(epoch)};
}

// The parameter is the size of the cache. Clients must see no difference.
class Coordinator : public ::testing::TestWithParam<std::size_t> {
 protected:
  using Body = decltype(Request::body);

  Coordinator() { elect(); }

  // A new coordinator on what the log has.
  void elect() {
    core_ = std::make_unique<TransactionCoordinator>(settings_, outcomes_);
    core_->set_feature_level(level_);
    base::Offset offset(0);
    for (const coord::RecordBytes& record : log_) {
      ASSERT_TRUE(core_->replay(record, std::exchange(offset, offset + 1)).has_value());
      ASSERT_LE(core_->cached_bytes(), GetParam());
    }
    markers_.clear();
    appended_ = coord::kLoadedBatch;
    take(core_->committed(coord::kLoadedBatch, now_));
    pass(0ms);
  }
  void load(const Transaction& transaction) {
    log_.push_back(encode_record(id_, &transaction, level_));
    elect();
  }
  void take(Output output) {
    for (Answer& answer : output.answers) {
      EXPECT_TRUE(replies_.emplace(answer.token, std::move(answer.reply)).second)
          << "answered twice";
    }
    for (Markers& markers : output.markers) markers_.push_back(std::move(markers));
    for (const std::string& note : output.notes) notes_ += note + "\n";
    expiry_due_ |= output.expiry_due;
    if (!output.append) return;
    appended_ = output.append->batch;
    for (coord::RecordBytes& record : output.append->records) log_.push_back(std::move(record));
  }
  [[nodiscard]] StoredRecord read(base::Offset offset) const {
    const auto decoded = decode_record(log_.at(static_cast<std::size_t>(offset.value())));
    const TransactionRecord record = decoded.value().value_or(TransactionRecord());
    return {offset, record.id, record.transaction.value_or(Transaction())};
  }
  const Transaction* find() {
    if (const auto offset = core_->stored_at(id_)) {
      const StoredRecord record = read(*offset);
      EXPECT_EQ(record.id, id_);
      take(core_->recall(id_, *offset, &record.transaction));
    }
    return core_->find(id_);
  }
  void expire_stored() {
    for (const base::Offset offset : core_->stored_offsets()) {
      take(core_->expire(++token_, std::vector{read(offset)}, now_));
      commit();
      if (replies_.at(token_).next != Next::kAskAgain) return;
    }
  }
  void name(int number) { id_ = base::TransactionalId("id-" + std::to_string(number)); }
  void commit() {
    for (std::uint64_t done = coord::kLoadedBatch; done != appended_;) {
      done = appended_;
      core_->appended(done, base::Offset(std::ssize(log_)));
      take(core_->committed(done, now_));
    }
  }
  void write_markers() {
    for (const Markers& each : std::exchange(markers_, {}))
      take(core_->markers_written(each.id, now_));
    commit();
  }
  void pass(base::Milliseconds64 time) {
    now_.now = now_.now + time;
    now_.wall = base::Timestamp(now_.wall.value() + time.count());
    while (core_->wake_at() <= now_.now) take(core_->step(coord::Tick{}, now_));
    if (std::exchange(expiry_due_, false)) expire_stored();
  }

  coord::Token send(Body body, base::ProducerId unused = base::kNoProducerId) {
    find();
    const Caller caller{.token = ++token_, .unused_id = unused, .node_bytes = core_->busy_bytes()};
    take(core_->step(caller, {.id = id_, .body = std::move(body)}, now_));
    return token_;
  }
  Reply ask(const Body& body) {
    send(body);
    if (replies_.contains(token_) && replies_[token_].next == Next::kBringProducerId) {
      send(body, base::ProducerId(next_id_++));
    }
    commit();
    return replies_.contains(token_) ? replies_[token_] : Reply{.error = kRequestTimedOut};
  }
  Producer init(std::optional<Producer> current = {}) {
    const Reply reply = ask(Init{.timeout = 30s, .current = current});
    EXPECT_EQ(reply.error, kNone);
    return reply.producer;
  }
  Producer begin(std::int16_t version = 2) {
    const Producer producer = init();
    EXPECT_EQ(ask(Add{producer, of({0, 1}), version}).error, kNone);
    return producer;
  }
  [[nodiscard]] State state() { return find()->state; }

  Settings settings_{.cached_bytes_max = GetParam()};
  std::int16_t level_ = 2;
  Outcomes outcomes_;
  base::TransactionalId id_{"payments"};
  coord::Moment now_{.now = {}, .wall = base::Timestamp(1'000'000)};
  std::unique_ptr<TransactionCoordinator> core_;
  std::vector<coord::RecordBytes> log_;
  std::uint64_t appended_ = coord::kLoadedBatch;
  std::vector<Markers> markers_;
  std::map<coord::Token, Reply> replies_;
  std::string notes_;
  coord::Token token_ = 0;
  std::int64_t next_id_ = 100;
  bool expiry_due_ = false;
};

INSTANTIATE_TEST_SUITE_P(Caches, Coordinator, ::testing::Values(0, 4'096));

TEST_P(Coordinator, EachStartOfAProducerFencesTheOneBefore) {
  const Producer first = init();
  EXPECT_EQ(first, producer_of(100, 0));
  EXPECT_EQ(init(), producer_of(100, 1));
  EXPECT_EQ(ask(Add{first, of({0}), 0}).error, kProducerFenced);
  EXPECT_EQ(ask(Init{30s, first}).error, kProducerFenced);
  EXPECT_EQ(ask(Add{producer_of(7, 1), of({0}), 0}).error, kInvalidProducerIdMapping);
}

TEST_P(Coordinator, ARepeatedRequestForAnEpochGetsTheSameOne) {
  const Producer first = init();
  EXPECT_EQ(init(first), producer_of(100, 1));
  EXPECT_EQ(init(first), producer_of(100, 1));
}

TEST_P(Coordinator, BadRequestsChangeNothing) {
  EXPECT_EQ(ask(Init{0s, {}}).error, kInvalidTransactionTimeout);
  EXPECT_EQ(ask(Init{16min, {}}).error, kInvalidTransactionTimeout);
  EXPECT_EQ(ask(End{producer_of(1, 0), true, 2}).error, kInvalidProducerIdMapping);
  for (const std::size_t size : {std::size_t{0}, kTransactionalIdBytesMax + 1}) {
    id_ = base::TransactionalId(std::string(size, 'x'));
    EXPECT_EQ(ask(Init{30s, {}}).error, kInvalidRequest);
  }
  EXPECT_TRUE(log_.empty());
  EXPECT_EQ(core_->id_count(), 0U);
}

TEST_P(Coordinator, NeitherAnswersNorMarkersComeBeforeTheCommit) {
  const Producer producer = init();
  const coord::Token add = send(Add{producer, of({0}), 2});
  const coord::Token verify = send(Verify{producer, of({0, 1})});
  const coord::Token end = send(End{producer, true, 2});
  EXPECT_FALSE(replies_.contains(add) || replies_.contains(verify) || replies_.contains(end));
  EXPECT_TRUE(markers_.empty());
  EXPECT_EQ(state(), State::kEmpty);
  commit();
  EXPECT_EQ(replies_.at(verify).missing, of({1}));
  EXPECT_EQ(replies_.at(end).producer, producer_of(100, 1));
  ASSERT_EQ(markers_.size(), 1U);
  EXPECT_TRUE(markers_[0].commit);
  EXPECT_EQ(markers_[0].producer, producer_of(100, 1));
  EXPECT_EQ(markers_[0].partitions, of({0}));
  write_markers();
  EXPECT_EQ(state(), State::kCompleteCommit);
  EXPECT_EQ(outcomes_.committed, 1U);
  EXPECT_EQ(core_->open_count(), 0U);
}

TEST_P(Coordinator, Version1KeepsTheEpoch) {
  const Producer producer = begin(0);
  EXPECT_EQ(ask(End{producer, false, 0}).error, kNone);
  EXPECT_EQ(markers_.at(0).producer, producer);
  EXPECT_EQ(ask(End{producer, false, 0}).error, kConcurrentTransactions);
  write_markers();
  EXPECT_EQ(ask(End{producer, false, 0}).error, kNone);
  EXPECT_EQ(ask(End{producer, true, 0}).error, kInvalidTxnState);
  EXPECT_EQ(ask(Verify{producer, of({0})}).missing, of({0}));
}

// What docs/using/transactions.md says of the two versions.
TEST_P(Coordinator, ALateEndTxnEndsTheNextTransactionOnlyInVersion1) {
  for (const std::int16_t version : {std::int16_t{0}, std::int16_t{2}}) {
    const End late{begin(version), true, version};
    const Reply ended = ask(late);
    write_markers();
    ASSERT_EQ(ask(Add{version == 2 ? ended.producer : late.producer, of({2}), version}).error,
              kNone);
    EXPECT_EQ(ask(late).error, version == 2 ? kProducerFenced : kNone);
    write_markers();
    EXPECT_EQ(state(), version == 2 ? State::kOngoing : State::kCompleteCommit);
  }
}

TEST_P(Coordinator, ARepeatedEndGetsTheSameEpochFromTheNextCoordinator) {
  const End end{begin(), true, 2};
  const Producer next = ask(end).producer;
  elect();
  ASSERT_EQ(markers_.size(), 1U) << "it writes the markers again";
  write_markers();
  EXPECT_EQ(ask(end).producer, next);
  EXPECT_EQ(ask(End{end.producer, false, 2}).error, kInvalidTxnState);
}

TEST_P(Coordinator, TheNextTransactionWaitsForTheMarkersOnlyAWhile) {
  const Producer next = ask(End{begin(), true, 2}).producer;
  const coord::Token waits = send(Add{next, of({0}), 2});
  EXPECT_FALSE(replies_.contains(waits));
  pass(1s);
  EXPECT_EQ(replies_.at(waits).next, Next::kAskAgain);
  EXPECT_EQ(ask(Add{next, of({0}), 2}).error, kConcurrentTransactions);
  write_markers();
  EXPECT_EQ(ask(Add{next, of({0}), 2}).error, kNone);
  EXPECT_EQ(find()->partitions, of({0}));
}

TEST_P(Coordinator, ANewProducerAbortsWhatIsOpen) {
  const Producer old = begin();
  EXPECT_EQ(ask(Init{30s, {}}).error, kConcurrentTransactions);
  EXPECT_FALSE(markers_.at(0).commit);
  EXPECT_GT(markers_.at(0).producer.epoch, old.epoch);
  write_markers();
  const Producer successor = begin();
  EXPECT_EQ(ask(End{old, true, 2}).error, kProducerFenced);
  EXPECT_EQ(ask(Init{30s, old}).error, kProducerFenced);
  EXPECT_EQ(state(), State::kOngoing);
  EXPECT_EQ(find()->producer, successor);
}

TEST_P(Coordinator, AProducerGoesOnAfterItsTransactionHasTimedOut) {
  const Producer producer = begin();
  pass(30s);
  commit();
  EXPECT_EQ(state(), State::kOngoing);
  pass(10s);
  commit();
  write_markers();
  EXPECT_EQ(state(), State::kCompleteAbort);
  EXPECT_EQ(outcomes_.timed_out, 1U);
  EXPECT_TRUE(notes_.contains("transaction.timeout.ms, 30000")) << notes_;
  elect();
  EXPECT_EQ(ask(End{producer, true, 2}).error, kProducerFenced);
  EXPECT_EQ(init(producer), producer_of(100, 1));
}

TEST_P(Coordinator, ALeapOfTheWallClockMovesNoTimeout) {
  for (const std::int64_t leap : {900'000, -900'000}) {
    begin();
    now_.wall = now_.wall + leap;
    pass(30s);
    commit();
    EXPECT_EQ(state(), State::kOngoing);
    pass(10s);
    commit();
    write_markers();
    EXPECT_EQ(state(), State::kCompleteAbort);
  }
}

TEST_P(Coordinator, ALoadedTransactionIsAsOldAsATrustedClockSays) {
  begin();
  pass(25s);
  for (const bool trusted : {false, true}) {
    now_.doubt = trusted ? 0s : 40s;
    elect();
    pass(10s);
    commit();
    EXPECT_EQ(state() == State::kOngoing, !trusted);
  }
}

TEST_P(Coordinator, BelowLevel2ATimeoutFencesForGood) {
  level_ = 0;
  elect();
  const Producer producer = begin(0);
  pass(40s);
  commit();
  write_markers();
  EXPECT_EQ(ask(End{producer, false, 0}).error, kProducerFenced);
  EXPECT_EQ(ask(Init{30s, producer}).error, kProducerFenced);
}

TEST_P(Coordinator, TheLastEpochBringsANewProducerIdAtAStart) {
  load({.producer = {base::ProducerId(5), kLastClientEpoch}, .timeout = 30s, .updated = now_.wall});
  EXPECT_EQ(init(), producer_of(100, 0));
}

TEST_P(Coordinator, TheLastEpochBringsANewProducerIdAtAnEnd) {
  const Producer last{base::ProducerId(5), kLastClientEpoch};
  load({.producer = last, .timeout = 30s, .updated = now_.wall});
  ASSERT_EQ(ask(Add{last, of({0}), 2}).error, kNone);
  EXPECT_EQ(ask(End{last, true, 2}).producer, producer_of(100, 0));
  elect();
  EXPECT_EQ(markers_.at(0).producer, (Producer{last.id, kFencingEpoch}));
  write_markers();
  EXPECT_EQ(ask(End{last, true, 2}).producer, producer_of(100, 0));
  EXPECT_EQ(ask(Add{producer_of(100, 0), of({0}), 2}).error, kNone);
}

TEST_P(Coordinator, TheLastEpochCanTimeOut) {
  const Producer last{base::ProducerId(5), kLastClientEpoch};
  load({.producer = last, .timeout = 30s, .updated = now_.wall});
  ASSERT_EQ(ask(Add{last, of({0}), 2}).error, kNone);
  pass(40s);
  commit();
  write_markers();
  EXPECT_EQ(ask(Add{{last.id, kFencingEpoch}, of({0}), 2}).error, kProducerFenced);
  EXPECT_EQ(ask(End{last, false, 2}).producer, producer_of(100, 0));
}

// KAFKA-19367
TEST_P(Coordinator, ANewProducerAbortsATransactionOfTheLastEpoch) {
  const Producer last{base::ProducerId(5), kLastClientEpoch};
  load({.producer = last, .timeout = 30s, .updated = now_.wall});
  ASSERT_EQ(ask(Add{last, of({0}), 2}).error, kNone);
  EXPECT_EQ(ask(Init{.timeout = 30s}).error, kConcurrentTransactions);
  elect();
  EXPECT_EQ(markers_.at(0).producer, (Producer{last.id, kFencingEpoch}));
  write_markers();
  EXPECT_EQ(init(), producer_of(100, 0));
  EXPECT_EQ(ask(End{last, true, 2}).error, kInvalidProducerIdMapping);
  EXPECT_EQ(ask(Init{30s, last}).error, kProducerFenced);
}

// KAFKA-18464
TEST_P(Coordinator, AnEmptyAbortBehindACommitDoesNotFenceItsProducer) {
  const Producer next = ask(End{begin(), true, 2}).producer;
  const coord::Token early = send(End{next, false, 2});
  EXPECT_TRUE(markers_.at(0).commit);
  write_markers();
  EXPECT_EQ(replies_.at(early).next, Next::kAskAgain);
  EXPECT_EQ(ask(End{next, false, 2}).producer, producer_of(100, 2));
}

TEST_P(Coordinator, AnUnusedIdExpires) {
  const Producer producer = init();
  pass(std::chrono::days(6));
  commit();
  EXPECT_NE(find(), nullptr);
  pass(std::chrono::days(1));
  commit();
  EXPECT_EQ(core_->busy_bytes() + core_->cached_bytes() + core_->id_count(), 0U);
  elect();
  EXPECT_EQ(core_->id_count(), 0U);
  EXPECT_EQ(ask(Add{producer, of({0}), 2}).error, kInvalidProducerIdMapping);
}

TEST_P(Coordinator, WhatTheLogRefusesIsUndone) {
  const Producer producer = begin();
  const std::uint64_t before = appended_;
  const coord::Token end = send(End{producer, true, 2});
  take(core_->append_refused(std::exchange(appended_, before), kNotEnoughReplicas, now_));
  EXPECT_EQ(replies_.at(end).error, kCoordinatorNotAvailable);
  EXPECT_EQ(ask(End{producer, false, 2}).error, kNone);
  EXPECT_FALSE(markers_.at(0).commit);
}

TEST_P(Coordinator, NobodyWaitsForEver) {
  const Producer producer = init();
  const coord::Token first = send(Add{producer, of({0}), 2});
  pass(11s);
  EXPECT_EQ(replies_.at(first).error, kCoordinatorNotAvailable);
  const coord::Token second = send(End{producer, true, 2});
  const coord::Token third = send(Init{30s, {}});
  take(core_->resign());
  EXPECT_EQ(replies_.at(second).error, kNotCoordinator);
  EXPECT_EQ(replies_.at(third).error, kNotCoordinator);
}

TEST_P(Coordinator, FinishedIdsMakeWayAndRepeatTheirCommitsUntilTheyExpire) {
  constexpr int kIds = 600;  // The index splits its blocks.
  settings_.bytes_max = 4'096;
  elect();
  std::vector<End> commits;
  for (int i = 0; i < kIds; ++i) {
    if (i == kIds / 2) pass(std::chrono::days(1));
    name(i);
    commits.push_back({begin(0), true, 0});
    ASSERT_EQ(ask(commits.back()).error, kNone);
    write_markers();
    ASSERT_LE(core_->busy_bytes() + core_->cached_bytes(), GetParam());
  }
  const std::size_t records = log_.size();
  pass(std::chrono::days(4));
  for (const int expired : {0, kIds / 2, kIds}) {
    pass(std::chrono::days(1));
    commit();
    for (const bool loaded : {false, true}) {
      if (loaded) elect();
      EXPECT_EQ(core_->id_count(), static_cast<std::size_t>(kIds - expired));
      for (int i = 0; const End& end : commits) {
        name(i);
        ASSERT_EQ(ask(end).error, i++ < expired ? kInvalidProducerIdMapping : kNone);
      }
    }
    EXPECT_EQ(log_.size() - records, static_cast<std::size_t>(expired)) << "only tombstones";
  }
}

TEST_P(Coordinator, ARecordThatWasReadBeforeAChangeNeitherReturnsNorExpires) {
  const Producer zombie = init();
  const StoredRecord outdated = read(base::Offset(0));
  now_.wall = now_.wall + settings_.id_expiration.count();
  init();
  take(core_->recall(id_, outdated.offset, &outdated.transaction));
  take(core_->recall(id_, outdated.offset, nullptr));
  take(core_->expire(++token_, std::vector{outdated}, now_));
  EXPECT_EQ(ask(Add{zombie, of({0}), 0}).error, kProducerFenced);
}

TEST_P(Coordinator, AnIdFromTheFutureKeepsNoOtherFromExpiring) {
  load({.producer = producer_of(5, 0), .updated = base::Timestamp(INT64_MAX)});
  name(1);
  init();
  pass(std::chrono::days(7));
  commit();
  EXPECT_EQ(find(), nullptr);
  EXPECT_EQ(core_->id_count(), 1U);
}

TEST_P(Coordinator, ACommitAfterTheProducersOwnAbortIsInvalid) {
  const Producer producer = begin();
  ASSERT_EQ(ask(End{producer, false, 2}).error, kNone);
  write_markers();
  EXPECT_EQ(ask(End{producer, true, 2}).error, kInvalidTxnState);
}

TEST_P(Coordinator, ANodeFullOfOpenTransactionsRefusesNewIdsAndServesThoseItHas) {
  settings_.bytes_max = 4'096;
  elect();
  const base::TransactionalId first = id_;
  const Producer producer = init();
  wire::ErrorCode error = kNone;
  for (int i = 0; i < 100 && error == kNone; ++i) {
    name(i);
    const Reply reply = ask(Init{30s, {}});
    error = reply.error;
    if (error == kNone) ask(Add{reply.producer, of({0}), 2});
  }
  EXPECT_EQ(error, kCoordinatorNotAvailable);
  EXPECT_TRUE(notes_.contains("moldau.transactions.bytes is 4096")) << notes_;
  id_ = first;
  EXPECT_EQ(ask(Add{producer, of({0, 1, 2}), 2}).error, kNone);
}

TEST_P(Coordinator, ARecordThatCannotBeReadIsNamed) {
  init();
  coord::RecordBytes cut = log_.back();
  cut.value = cut.value.value_or(base::SharedBytes()).slice(0, 5);
  TransactionCoordinator other(settings_, outcomes_);
  const auto replayed = other.replay(cut, base::Offset(0));
  ASSERT_FALSE(replayed.has_value());
  EXPECT_TRUE(replayed.error().starts_with("TransactionLogValue: ")) << replayed.error();
}

}  // namespace
}  // namespace moldau::txn
