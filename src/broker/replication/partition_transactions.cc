// A leader's part in transactions: which batch may open one, and the markers that end them.
#include <utility>

#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

Partition::Transactions& Partition::transactions() {
  if (transactions_ == nullptr) transactions_ = std::make_unique<Transactions>();
  return *transactions_;
}

bool Partition::in_transaction(base::ProducerId producer, base::ProducerEpoch epoch) const {
  if (!is_leader() || !log_->prepared()) return false;
  const logstate::ProducerEntry* entry = log_->producers().find(producer);
  return entry != nullptr && entry->epoch == epoch && entry->current_txn_first_offset.has_value();
}

std::expected<std::uint64_t, wire::ErrorCode> Partition::begin_verification(
    const logstate::TxnOpening& opening) {
  const logstate::ProducerEntry* entry = log_->producers().find_binding(opening.producer_id);
  if (entry != nullptr && opening.epoch < entry->epoch) {
    return std::unexpected(wire::ErrorCode::kInvalidProducerEpoch);
  }
  return transactions().verifications.begin(opening);
}

bool Partition::is_verified(const record::BatchHeader& header, std::uint64_t guard) const {
  if (guard == logstate::kNoGuard) return false;
  return guard == logstate::kUnverifiedGuard ||
         (transactions_ != nullptr &&
          transactions_->verifications.holds(header.producer_id, header.producer_epoch, guard));
}

bool Partition::overtakes_unverified(const record::BatchHeader& header) const {
  return transactions_ != nullptr &&
         log_->producers().find_binding(header.producer_id) == nullptr &&
         transactions_->verifications.overtakes(header.producer_id, header.producer_epoch,
                                                header.base_sequence);
}

void Partition::note_opened(base::ProducerId producer) {
  const logstate::ProducerEntry* entry = log_->producers().find(producer);
  if (entry == nullptr || !entry->current_txn_first_offset) return;
  transactions().open_since.try_emplace(producer, now());
}

std::optional<Partition::Holder> Partition::stable_offset_holder() {
  if (!is_leader() || !log_->prepared() || !log_->producers().has_open_transactions()) {
    return std::nullopt;
  }
  const base::ProducerId producer = log_->producers().open_transactions().begin()->second;
  const base::Instant since = transactions().open_since.try_emplace(producer, now()).first->second;
  return Holder{.producer_id = producer, .age = now() - since};
}

bool Partition::has_line(base::ProducerId producer) const {
  return transactions_ != nullptr && transactions_->lines.contains(producer);
}

std::uint64_t Partition::join_line(base::ProducerId producer) {
  return transactions().lines[producer].next++;
}

rt::Task<> Partition::wait_in_line(base::ProducerId producer, std::uint64_t place) {
  while (transactions().lines[producer].serving != place) co_await turn_.wait();
}

void Partition::leave_line(base::ProducerId producer) {
  Transactions::Line& line = transactions().lines[producer];
  if (++line.serving == line.next) {
    transactions().lines.erase(producer);
  } else {
    turn_.notify_all();
  }
}

std::expected<storage::AppendInfo, wire::ErrorCode> Partition::append_for_coordinator(
    record::StoredBatch batch, const OwnTerms& terms) {
  ProduceOutcome outcome;
  if (!may_append({}, outcome)) return std::unexpected(outcome.error);
  std::optional<record::EndTxnMarker> marker;
  if (batch.header.attributes.control()) {
    marker = record::read_end_txn(batch.header, batch.body).value_or(std::nullopt);
  }
  if (marker) {
    const auto checked = log_->producers().check_marker(*marker, terms.transaction_version);
    if (!checked) return std::unexpected(checked.error().code);
  }
  const bool verified = marker || is_verified(batch.header, terms.guard);
  const base::ProducerId producer = batch.header.producer_id;
  const auto info = log_->append_as_leader(std::move(batch), core().leader_epoch(),
                                           logstate::AppendOrigin::kCoordinator, verified);
  if (!info) return std::unexpected(static_cast<wire::ErrorCode>(info.error().code));
  if (marker && transactions_ != nullptr) {
    transactions_->verifications.marker_appended(marker->producer_id, marker->producer_epoch);
    transactions_->open_since.erase(producer);
  }
  if (verified && !marker) note_opened(producer);
  return *info;
}

// A marker takes no ticket: the batches that hold one may be waiting for this very marker.
rt::Task<> Partition::write_marker(record::EndTxnMarker marker, std::int16_t transaction_version,
                                   base::Instant deadline, ParkedProduce* parked) {
  const Use use(*this);
  const ProduceTerms terms{.acks = -1, .deadline = deadline};
  if (!co_await ready_to_append(terms, *parked->outcome)) co_return;
  if (!policy_->takes_markers(*this)) {
    // The topic may open again, and a late batch must not begin the transaction that has ended.
    transactions().verifications.marker_appended(marker.producer_id, marker.producer_epoch);
    co_return;
  }
  marker.timestamp = replicas_->loop().wall_now();
  const auto info = append_for_coordinator(record::end_txn_batch(marker),
                                           {.transaction_version = transaction_version});
  if (info) {
    park(*info, terms, *parked);
  } else {
    parked->outcome->error = info.error();
  }
}

}  // namespace moldau::broker
