// What coordinators append to a partition: their own batches, and the markers of transactions.
#include <utility>

#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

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
  const bool verified = marker || transactions_.is_verified(batch.header, terms.guard);
  const base::ProducerId producer = batch.header.producer_id;
  const std::size_t bytes = batch.size();
  const auto info = log_->append_as_leader(std::move(batch), core().leader_epoch(),
                                           logstate::AppendOrigin::kCoordinator, verified);
  if (!info) return std::unexpected(static_cast<wire::ErrorCode>(info.error().code));
  for (Traffic* traffic : {traffic_.get(), &replicas_->traffic()}) {
    ++traffic->appends;
    traffic->own_bytes += bytes;
    traffic->own_records += static_cast<std::uint64_t>(info->last_offset - info->base_offset + 1);
  }
  if (marker) transactions_.marker_appended(producer, marker->producer_epoch);
  if (verified && !marker) transactions_.note_opened(producer);
  return *info;
}

// A marker takes no ticket: the batches that hold one may be waiting for this very marker.
rt::Task<> Partition::write_marker(record::EndTxnMarker marker, std::int16_t transaction_version,
                                   base::Instant deadline, ParkedProduce* parked) {
  const Use use(*this);
  const ProduceTerms terms{.acks = -1, .deadline = deadline};
  if (!co_await ready_to_append(terms, *parked->outcome)) co_return;
  if (!policy_->takes_markers(*this)) {
    transactions_.marker_skipped(marker.producer_id, marker.producer_epoch);
    co_return;
  }
  // A coordinator's wrong clock must not reach retention.
  const base::Timestamp now = replicas_->loop().wall_now();
  const std::int64_t lateness = record::kMarkerLatenessMax.count();
  if (marker.timestamp < now - lateness || marker.timestamp > now + lateness)
    marker.timestamp = now;
  const auto info = append_for_coordinator(record::end_txn_batch(marker),
                                           {.transaction_version = transaction_version});
  if (info) {
    park(*info, terms, *parked);
  } else {
    parked->outcome->error = info.error();
  }
}

}  // namespace moldau::broker
