#include "storage/internal/cleaner/cleaned_txns.h"

#include <algorithm>

#include "record/control.h"

namespace moldau::storage::internal {

void CleanedTxns::add_aborted(const std::vector<logstate::AbortedTxn>& txns) {
  for (const logstate::AbortedTxn& txn : txns) ahead_.emplace(txn.first_offset, txn);
}

void CleanedTxns::begin_upto(base::Offset offset) {
  while (!ahead_.empty() && ahead_.begin()->first <= offset) {
    const logstate::AbortedTxn& txn = ahead_.begin()->second;
    aborted_.try_emplace(txn.producer_id, Aborted{.txn = txn});
    ahead_.erase(ahead_.begin());
  }
}

bool CleanedTxns::is_aborted(const record::BatchHeader& header) {
  begin_upto(header.last_offset());
  if (!header.attributes.transactional()) return false;
  const auto at = aborted_.find(header.producer_id);
  if (at == aborted_.end()) {
    bool& records = committed_[header.producer_id];
    records = records || header.record_count > 0;
    return false;
  }
  at->second.has_data = true;
  return true;
}

bool CleanedTxns::is_unlisted_abort(const record::BatchView& batch) const {
  const auto data = committed_.find(batch.header().producer_id);
  if (data == committed_.end() || !data->second || batch.header().record_count == 0) return false;
  const auto marker = record::read_end_txn(batch.header(), batch.body());
  return marker && marker->has_value() && !(*marker)->committed;
}

bool CleanedTxns::awaits_marker() const {
  return std::ranges::any_of(committed_, [](const auto& data) { return data.second; });
}

bool CleanedTxns::is_spent_marker(const record::BatchView& batch) {
  const record::BatchHeader& header = batch.header();
  begin_upto(header.last_offset());
  if (header.record_count == 0) return true;  // Compaction took its record before.
  const auto marker = record::read_end_txn(header, batch.body());
  if (!marker || !marker->has_value()) return false;
  if ((*marker)->committed) return committed_.erase(header.producer_id) == 0;
  const auto at = aborted_.find(header.producer_id);
  if (at == aborted_.end()) return true;
  const Aborted ended = at->second;
  aborted_.erase(at);
  if (ended.has_data) index_.push_back(ended.txn);
  return !ended.has_data;
}

}  // namespace moldau::storage::internal
