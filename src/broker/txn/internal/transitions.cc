// One function for each request, and for each version of the protocol where they differ.
#include "txn/internal/transitions.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"

namespace moldau::txn {
namespace {

using base::PlantedBug;
using wire::ErrorCode;

Verdict refused(ErrorCode error) { return {.reply = {.error = error}}; }

Verdict after_the_markers() {
  return {.reply = {.error = ErrorCode::kConcurrentTransactions}, .may_wait = true};
}

Verdict wants_producer_id() { return {.reply = {.next = Next::kBringProducerId}}; }

bool exhausted(base::ProducerEpoch epoch) { return epoch >= kLastClientEpoch; }

base::ProducerEpoch bumped(base::ProducerEpoch epoch) {
  if (epoch == kFencingEpoch) return epoch;
  return base::ProducerEpoch(static_cast<std::int16_t>(epoch.value() + 1));
}

Transaction successor(const Transaction& before, State state, base::Timestamp wall) {
  Transaction next = before;
  next.previous_producer_id = before.producer.id;
  next.state = state;
  next.updated = wall;
  next.aborted_by_producer = false;
  return next;
}

// What its producer goes on with.
Producer producer_after(const Transaction& prepared) {
  if (prepared.version < kEpochBumpVersion || prepared.next_producer_id == base::kNoProducerId) {
    return prepared.producer;
  }
  return {.id = prepared.next_producer_id, .epoch = base::ProducerEpoch(0)};
}

ErrorCode check_producer(const Transaction* known, const Producer& producer) {
  if (known == nullptr || known->producer.id != producer.id) {
    return ErrorCode::kInvalidProducerIdMapping;
  }
  return known->producer.epoch == producer.epoch ? ErrorCode::kNone : ErrorCode::kProducerFenced;
}

Verdict initialized(const Transaction& before, const Init& init, Producer producer,
                    base::ProducerEpoch last_epoch, base::Timestamp wall) {
  Transaction next = successor(before, State::kEmpty, wall);
  next.producer = producer;
  next.last_epoch = last_epoch;
  next.timeout = init.timeout;
  next.started = base::kNoTimestamp;
  next.next_producer_id = base::kNoProducerId;
  return {.reply = {.producer = producer}, .changed = std::move(next)};
}

// No transaction is open.
Verdict next_epoch(const Transaction& known, const Init& init, const Circumstances& at) {
  const Producer& now = known.producer;
  base::ProducerEpoch last = base::kNoProducerEpoch;
  if (init.current) {
    last = init.current->epoch;
    if (*init.current != now && last != known.last_epoch) {
      return refused(ErrorCode::kProducerFenced);
    }
    // It has missed the response that brought the epoch, or its transaction has timed out.
    if (*init.current != now && now.epoch != kFencingEpoch) {
      return initialized(known, init, now, last, at.wall);
    }
  }
  if (!exhausted(now.epoch)) {
    return initialized(known, init, {.id = now.id, .epoch = bumped(now.epoch)}, last, at.wall);
  }
  if (at.unused_id == base::kNoProducerId) return wants_producer_id();
  return initialized(known, init, {.id = at.unused_id, .epoch = base::ProducerEpoch(0)}, last,
                     at.wall);
}

Verdict end_in_version_1(const Transaction* known, const End& end, const Circumstances& at) {
  if (const ErrorCode error = check_producer(known, end.producer); error != ErrorCode::kNone) {
    return refused(error);
  }
  // It does not wait: after the markers it might meet the next transaction, and end that.
  if (known->prepared()) return refused(ErrorCode::kConcurrentTransactions);
  if (known->state == (end.commit ? State::kCompleteCommit : State::kCompleteAbort)) return {};
  if (known->state != State::kOngoing) return refused(ErrorCode::kInvalidTxnState);
  Transaction next =
      successor(*known, end.commit ? State::kPrepareCommit : State::kPrepareAbort, at.wall);
  next.version = 1;
  next.next_producer_id = base::kNoProducerId;
  return {.changed = std::move(next)};
}

// The request has the epoch from before the end of the last transaction.
Verdict repeated_end(const Transaction& known, const End& end, const Circumstances& at) {
  if (known.state != (end.commit ? State::kCompleteCommit : State::kCompleteAbort)) {
    // A commit that comes after the timeout is no fault of the producer. Kafka 4.4 tells it
    // INVALID_TXN_STATE, which ends applications that would recover from being fenced.
    const bool overtaken =
        end.commit && !known.aborted_by_producer && !base::planted(PlantedBug::kLateCommitIsFatal);
    return refused(overtaken ? ErrorCode::kProducerFenced : ErrorCode::kInvalidTxnState);
  }
  if (known.producer.epoch != kFencingEpoch) return {.reply = {.producer = known.producer}};
  if (at.unused_id == base::kNoProducerId) return wants_producer_id();
  Transaction next = successor(known, known.state, at.wall);
  next.producer = {.id = at.unused_id, .epoch = base::ProducerEpoch(0)};
  return {.reply = {.producer = next.producer}, .changed = std::move(next)};
}

bool repeats_end(const Transaction& known, const Producer& producer) {
  if (known.state != State::kCompleteCommit && known.state != State::kCompleteAbort) return false;
  if (producer.id == known.producer.id) {
    return producer.epoch.value() + 1 == known.producer.epoch.value();
  }
  return producer.id == known.previous_producer_id && producer.epoch == kLastClientEpoch &&
         known.producer.epoch == base::ProducerEpoch(0);
}

Verdict end_in_version_2(const Transaction* known, const End& end, const Circumstances& at) {
  if (known == nullptr) return refused(ErrorCode::kInvalidProducerIdMapping);
  if (known->prepared()) return after_the_markers();
  if (repeats_end(*known, end.producer)) return repeated_end(*known, end, at);
  const ErrorCode error = check_producer(known, end.producer);
  const bool ongoing = known->state == State::kOngoing;
  const bool overlooked = base::planted(PlantedBug::kEndTxnOfAnyEpoch) && ongoing;
  if (error != ErrorCode::kNone && !overlooked) return refused(error);
  // A producer may abort without knowing whether a leader has begun the transaction for it.
  if (end.commit && !ongoing) return refused(ErrorCode::kInvalidTxnState);
  const bool needs_id = exhausted(known->producer.epoch);
  if (needs_id && at.unused_id == base::kNoProducerId) return wants_producer_id();
  Transaction next =
      successor(*known, end.commit ? State::kPrepareCommit : State::kPrepareAbort, at.wall);
  next.version = kEpochBumpVersion;
  next.last_epoch = known->producer.epoch;
  next.producer.epoch = bumped(known->producer.epoch);
  next.next_producer_id = needs_id ? at.unused_id : base::kNoProducerId;
  next.aborted_by_producer = !end.commit;
  if (!ongoing) next.started = at.wall;
  return {.reply = {.producer = producer_after(next)}, .changed = std::move(next)};
}

}  // namespace

Verdict decide(const Transaction* known, const Init& init, const Circumstances& at) {
  if (known == nullptr) {
    if (at.unused_id == base::kNoProducerId) return wants_producer_id();
    return initialized({.producer = {.id = at.unused_id}}, init,
                       {.id = at.unused_id, .epoch = base::ProducerEpoch(0)},
                       base::kNoProducerEpoch, at.wall);
  }
  if (known->prepared()) return after_the_markers();
  if (init.current) {
    const Producer& current = *init.current;
    const bool had_it = current.id == known->producer.id ||
                        (current.id == known->previous_producer_id && exhausted(current.epoch));
    // Kafka lets a producer of an older epoch abort the transaction of its successor, and fences it
    // only when it asks again.
    if (!had_it || (known->state == State::kOngoing && current != known->producer)) {
      return refused(ErrorCode::kProducerFenced);
    }
  }
  if (known->state != State::kOngoing) return next_epoch(*known, init, at);
  return {.reply = {.error = ErrorCode::kConcurrentTransactions}, .changed = fenced(*known, at)};
}

Verdict decide(const Transaction* known, const Add& add, const Circumstances& at) {
  // Before the producer is checked: it may have the id that it gets with the last marker.
  if (known != nullptr && known->prepared()) return after_the_markers();
  if (const ErrorCode error = check_producer(known, add.producer); error != ErrorCode::kNone) {
    return refused(error);
  }
  if (add.producer.epoch == kFencingEpoch) return refused(ErrorCode::kProducerFenced);
  const bool ongoing = known->state == State::kOngoing;
  const auto has = [&](const base::TopicPartition& each) {
    return known->partitions.contains(each);
  };
  if (ongoing && std::ranges::all_of(add.partitions, has)) return {};
  Transaction next = successor(*known, State::kOngoing, at.wall);
  next.partitions.insert(add.partitions.begin(), add.partitions.end());
  next.version = add.version;
  if (!ongoing) next.started = at.wall;
  return {.changed = std::move(next)};
}

Verdict decide(const Transaction* known, const Verify& verify, const Circumstances&) {
  if (base::planted(PlantedBug::kEveryProduceVerified)) return {};
  if (const ErrorCode error = check_producer(known, verify.producer); error != ErrorCode::kNone) {
    return refused(error);
  }
  if (known->prepared()) return refused(ErrorCode::kConcurrentTransactions);
  Verdict verdict;
  for (const base::TopicPartition& each : verify.partitions) {
    if (!known->partitions.contains(each)) verdict.reply.missing.insert(each);
  }
  return verdict;
}

Verdict decide(const Transaction* known, const End& end, const Circumstances& at) {
  return end.version >= kEpochBumpVersion ? end_in_version_2(known, end, at)
                                          : end_in_version_1(known, end, at);
}

// At the last epoch this leaves kFencingEpoch: the producer's next request brings a new id.
Transaction fenced(const Transaction& ongoing, const Circumstances& at) {
  const bool recoverable = at.feature_level >= kEpochBumpVersion;
  Transaction next = successor(ongoing, State::kPrepareAbort, at.wall);
  next.version = recoverable ? kEpochBumpVersion : std::int16_t{1};
  next.last_epoch = recoverable ? ongoing.producer.epoch : base::kNoProducerEpoch;
  next.producer.epoch = bumped(ongoing.producer.epoch);
  next.next_producer_id = base::kNoProducerId;
  return next;
}

Transaction completed(const Transaction& prepared, base::Timestamp wall) {
  const bool commit = prepared.state == State::kPrepareCommit;
  Transaction next =
      successor(prepared, commit ? State::kCompleteCommit : State::kCompleteAbort, wall);
  next.producer = producer_after(prepared);
  next.next_producer_id = base::kNoProducerId;
  next.aborted_by_producer = prepared.aborted_by_producer;
  next.partitions.clear();
  return next;
}

}  // namespace moldau::txn
