#include "replication/partition_transactions.h"

#include "replication/partition.h"

namespace moldau::broker {

PartitionTransactions::State& PartitionTransactions::state() {
  if (state_ == nullptr) state_ = std::make_unique<State>();
  return *state_;
}

bool PartitionTransactions::is_open(base::ProducerId producer, base::ProducerEpoch epoch) const {
  if (!partition_->is_leader() || !partition_->log()->prepared()) return false;
  const logstate::ProducerEntry* entry = partition_->log()->producers().find(producer);
  return entry != nullptr && entry->epoch == epoch && entry->current_txn_first_offset.has_value();
}

std::expected<std::uint64_t, wire::ErrorCode> PartitionTransactions::begin_verification(
    const logstate::TxnOpening& opening) {
  const logstate::ProducerEntry* entry =
      partition_->log()->producers().find_binding(opening.producer_id);
  if (entry != nullptr && opening.epoch < entry->epoch) {
    return std::unexpected(wire::ErrorCode::kInvalidProducerEpoch);
  }
  return state().verifications.begin(opening);
}

bool PartitionTransactions::is_verified(const record::BatchHeader& header,
                                        std::uint64_t guard) const {
  if (guard == logstate::kNoGuard) return false;
  return guard == logstate::kUnverifiedGuard ||
         (state_ != nullptr &&
          state_->verifications.holds(header.producer_id, header.producer_epoch, guard));
}

bool PartitionTransactions::overtakes_unverified(const record::BatchHeader& header) const {
  return state_ != nullptr &&
         partition_->log()->producers().find_binding(header.producer_id) == nullptr &&
         state_->verifications.overtakes(header.producer_id, header.producer_epoch,
                                         header.base_sequence);
}

void PartitionTransactions::note_opened(base::ProducerId producer) {
  const logstate::ProducerEntry* entry = partition_->log()->producers().find(producer);
  if (entry == nullptr || !entry->current_txn_first_offset) return;
  state().open_since.try_emplace(producer, loop_->now());
}

std::optional<PartitionTransactions::Holder> PartitionTransactions::stable_offset_holder() {
  if (!partition_->is_leader() || !partition_->log()->prepared() ||
      !partition_->log()->producers().has_open_transactions()) {
    return std::nullopt;
  }
  const base::ProducerId producer =
      partition_->log()->producers().open_transactions().begin()->second;
  const base::Instant since = state().open_since.try_emplace(producer, loop_->now()).first->second;
  return Holder{.producer_id = producer, .age = loop_->now() - since};
}

bool PartitionTransactions::has_line(base::ProducerId producer) const {
  return state_ != nullptr && state_->lines.contains(producer);
}

std::uint64_t PartitionTransactions::join_line(base::ProducerId producer) {
  return state().lines[producer].next++;
}

rt::Task<> PartitionTransactions::wait_in_line(base::ProducerId producer, std::uint64_t place) {
  while (state().lines[producer].serving != place) co_await turn_->wait();
}

void PartitionTransactions::leave_line(base::ProducerId producer) {
  Line& line = state().lines[producer];
  if (++line.serving == line.next) {
    state().lines.erase(producer);
  } else {
    turn_->notify_all();
  }
}

void PartitionTransactions::marker_appended(base::ProducerId producer, base::ProducerEpoch epoch) {
  if (state_ == nullptr) return;
  state_->verifications.marker_appended(producer, epoch);
  state_->open_since.erase(producer);
}

// The topic may open again, and a late batch must not begin the transaction that has ended.
void PartitionTransactions::marker_skipped(base::ProducerId producer, base::ProducerEpoch epoch) {
  state().verifications.marker_appended(producer, epoch);
}

void PartitionTransactions::role_changed() {
  if (state_ == nullptr) return;
  state_->verifications.clear();
  if (!partition_->is_leader()) state_->open_since.clear();
}

}  // namespace moldau::broker
