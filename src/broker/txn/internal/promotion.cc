// An arriving producer waits, is fenced, aborts, or is adopted, in that order.
#include "txn/internal/promotion.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

namespace moldau::txn {
namespace {

using wire::ErrorCode;

constexpr ErrorCode kAwaitPromotion = ErrorCode::kCoordinatorLoadInProgress;
// Every client takes it for fatal, and none for an abort.
constexpr ErrorCode kOutcomeUnknown = ErrorCode::kInvalidTxnState;
// Each cluster's producer ids follow the clock at their own distance. This is 50 days of them.
constexpr std::int64_t kIdsOfOneCluster = std::int64_t{1} << 42;
// The topics of one command open within this time of each other.
constexpr std::int64_t kPromotionSpreadMs = 60'000;

Verdict respond(ErrorCode error) {
  return {.reply = {.error = error, .in_doubt = error == kOutcomeUnknown}};
}

// The producer keeps its epoch, by which a retry differs from another instance's request.
base::ProducerEpoch adopted_epoch(const Producer& producer) {
  return std::clamp(producer.epoch, base::ProducerEpoch(0), kLastClientEpoch);
}

bool has_adopted(const Transaction* known, const Producer& producer) {
  return known != nullptr && known->state == State::kEmpty &&
         known->previous_producer_id == producer.id &&
         known->producer.epoch == adopted_epoch(producer);
}

bool has_trace(const Past& past) { return past.in_mirrors || past.epoch != base::kNoProducerEpoch; }

// An entry forgets its earlier producer ids when their epochs run out, or when it expires.
bool is_predecessor(const Transaction* known, const Producer& producer, const Past& past) {
  return known != nullptr && !has_trace(past) && !has_adopted(known, producer) &&
         std::abs(known->producer.id.value() - producer.id.value()) <= kIdsOfOneCluster;
}

// The mirrors that a promotion has left may stay, so a producer without a trace would wait for
// ever.
ErrorCode instead_of_waiting(const Request& request, const Past& past, base::Timestamp now) {
  const bool over = past.promoted && now - kPromotionSpreadMs > *past.promoted;
  if (over && past.source.silent && !past.in_mirrors && past.complete) return kOutcomeUnknown;
  if (!over || !past.complete || has_trace(past)) return kAwaitPromotion;
  const auto* end = std::get_if<End>(&request.body);
  return end != nullptr && end->commit ? kOutcomeUnknown : ErrorCode::kProducerFenced;
}

// Otherwise the entry is from the last time that this cluster wrote the topics.
bool is_in_use(const Transaction& known, const Past& past) {
  if (!past.promoted) return true;
  return *past.promoted > base::Timestamp(0) && known.last_used() >= *past.promoted;
}

ErrorCode outcome_at_source(const End& end, const AtSource& source) {
  if (source.silent) return kAwaitPromotion;
  if (!source.entry || source.entry->producer.id != end.producer.id) return kOutcomeUnknown;
  const int ahead = source.entry->producer.epoch.value() - end.producer.epoch.value();
  const State state = source.entry->state;
  if (ahead == (end.version >= kEpochBumpVersion ? 1 : 0)) {
    if (state == State::kPrepareCommit || state == State::kCompleteCommit) return ErrorCode::kNone;
    if (state == State::kPrepareAbort || state == State::kCompleteAbort) return kMustAbort;
  }
  return ahead == 0 ? kMustAbort : kOutcomeUnknown;
}

// The former writer may have taken the commit and lost the response. An abort by a timeout or by
// the promotion has the next epoch, and in version 2 so has a commit. Markers of the producer's own
// epoch may be those of an earlier transaction.
ErrorCode outcome_of_commit(const End& end, const Past& past) {
  const bool bumps = end.version >= kEpochBumpVersion;
  const bool may_have_committed = past.committed || past.unknown;
  if (past.epoch > end.producer.epoch) {
    if (!may_have_committed) return kMustAbort;
    if (!past.committed) return kOutcomeUnknown;
    if (!bumps) return ErrorCode::kProducerFenced;
    return past.aborted ? kOutcomeUnknown : ErrorCode::kNone;
  }
  if (bumps && past.has_offsets) return ErrorCode::kNone;
  if (!past.link.empty()) return outcome_at_source(end, past.source);
  const bool has_records = !bumps && past.epoch == end.producer.epoch && may_have_committed;
  return has_records || past.has_offsets || past.may_have_offsets ? kOutcomeUnknown : kMustAbort;
}

// kNone: the producer's transaction has ended as it asks.
ErrorCode check_arrival(const Transaction* known, const Request& request, const Producer& producer,
                        const Past& past) {
  const auto* end = std::get_if<End>(&request.body);
  const bool commits = end != nullptr && end->commit;
  const bool inherited = past.epoch != base::kNoProducerEpoch;
  // The other cluster may still end the transaction, and the producer may return there.
  const bool may_be_early = !inherited && past.mirrors;
  if ((may_be_early && past.in_mirrors) ||
      (commits && (may_be_early || past.in_mirrors || !past.complete))) {
    return kAwaitPromotion;
  }
  if (known != nullptr && !has_adopted(known, producer) && is_in_use(*known, past)) {
    return may_be_early ? kAwaitPromotion : ErrorCode::kProducerFenced;
  }
  const int ahead = past.epoch.value() - producer.epoch.value();
  if (ahead > 1) return ErrorCode::kProducerFenced;
  if (commits) return outcome_of_commit(*end, past);
  if (std::holds_alternative<Init>(request.body)) return ErrorCode::kNone;
  if (ahead == 1 && past.committed) return ErrorCode::kProducerFenced;
  if (end == nullptr) return kMustAbort;
  if (end->version >= kEpochBumpVersion) return ErrorCode::kNone;
  if (past.promoted) return kMustAbort;
  // It keeps its id. If it returned now, its next commit would include what it has aborted. But it
  // may also be this cluster's own, and have expired.
  return past.complete ? ErrorCode::kInvalidProducerIdMapping : kAwaitPromotion;
}

Verdict adopt(const Transaction* known, const Producer& producer, base::Milliseconds32 timeout,
              const Circumstances& at) {
  if (known != nullptr && has_adopted(known, producer))
    return {.reply = {.producer = known->producer}};
  if (known != nullptr && known->open()) {
    Verdict verdict = respond(ErrorCode::kConcurrentTransactions);
    if (!known->prepared()) verdict.changed = fenced(*known, at);
    return verdict;
  }
  if (at.unused_id == base::kNoProducerId) return {.reply = {.next = Next::kBringProducerId}};
  const Producer next{.id = at.unused_id, .epoch = adopted_epoch(producer)};
  return {.reply = {.producer = next},
          .changed = Transaction{.producer = next,
                                 .previous_producer_id = producer.id,
                                 .timeout = timeout,
                                 .updated = at.wall}};
}

}  // namespace

std::optional<Verdict> decide_at_promotion(const Transaction* known, const Request& request,
                                           const Circumstances& at,
                                           base::Milliseconds64 timeout_max) {
  const std::optional<Producer> producer = request.producer();
  if (!producer) return std::nullopt;
  if (request.superseded) return respond(ErrorCode::kProducerFenced);
  if (known != nullptr && known->producer == *producer) {
    // An open transaction does not wait, since the switchover waits for its end.
    if (request.awaits_writer && !known->open()) return respond(kAwaitPromotion);
    if (request.overtaken && known->state == State::kOngoing) return respond(kMustAbort);
  }
  if (!request.past || (known != nullptr && known->has_issued(*producer))) return std::nullopt;
  const Past& past = *request.past;
  if (is_predecessor(known, *producer, past)) {
    return respond(past.complete ? ErrorCode::kProducerFenced : kAwaitPromotion);
  }
  const ErrorCode error = check_arrival(known, request, *producer, past);
  if (error == kAwaitPromotion) return respond(instead_of_waiting(request, past, at.wall));
  if (error != ErrorCode::kNone) return respond(error);
  if (const auto* init = std::get_if<Init>(&request.body))
    return adopt(known, *producer, init->timeout, at);
  // In version 1 only InitProducerId can bring a new id.
  if (std::get<End>(request.body).version < kEpochBumpVersion) return Verdict();
  base::Milliseconds32 timeout(timeout_max);
  if (known != nullptr) timeout = known->timeout;
  if (const auto& entry = past.source.entry; entry && entry->timeout.count() > 0) {
    timeout = std::min(entry->timeout, base::Milliseconds32(timeout_max));
  }
  return adopt(known, *producer, timeout, at);
}

}  // namespace moldau::txn
