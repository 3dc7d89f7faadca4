// What a read yields, as a Fetch response has it.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "replication/partition.h"

namespace moldau::broker {
namespace {

using PartitionData = wire::FetchResponse::PartitionData;

void add_aborted(PartitionData& data, const std::vector<logstate::AbortedTxn>& aborted) {
  if (!data.aborted_transactions) data.aborted_transactions.emplace();
  auto& entries = *data.aborted_transactions;
  const auto earlier = static_cast<std::ptrdiff_t>(entries.size());
  for (const auto& txn : aborted) {
    // A transaction that spans two reads comes with both.
    const bool known =
        std::any_of(entries.begin(), entries.begin() + earlier, [&](const auto& entry) {
          return entry.producer_id == txn.producer_id && entry.first_offset == txn.first_offset;
        });
    if (known) continue;
    auto& entry = entries.emplace_back();
    entry.producer_id = txn.producer_id;
    entry.first_offset = txn.first_offset;
  }
}

}  // namespace

void set_error(PartitionData& data, wire::ErrorCode error) {
  data.error_code = error;
  data.high_watermark = base::kNoOffset;
  data.last_stable_offset = base::kNoOffset;
  data.log_start_offset = base::kNoOffset;
  data.aborted_transactions = std::nullopt;
  data.records.emplace();
}

void fill_partition_data(PartitionData& data, ReadOutcome& outcome) {
  if (outcome.error != wire::ErrorCode::kNone) {
    set_error(data, outcome.error);
    if (outcome.error == wire::ErrorCode::kNotLeaderOrFollower ||
        outcome.error == wire::ErrorCode::kFencedLeaderEpoch) {
      data.current_leader.leader_id = outcome.leader;
      data.current_leader.leader_epoch = outcome.leader_epoch;
    }
    return;
  }
  data.error_code = wire::ErrorCode::kNone;
  data.high_watermark = outcome.decision.high_watermark;
  data.last_stable_offset = outcome.decision.last_stable_offset;
  data.log_start_offset = outcome.decision.log_start;
  if (outcome.decision.diverging) {
    data.diverging_epoch.epoch = outcome.decision.diverging->epoch;
    data.diverging_epoch.end_offset = outcome.decision.diverging->end_offset;
  }
  if (base::planted(base::PlantedBug::kCompressedAbortsNotListed)) {
    const auto first = record::BatchView::parse(outcome.records.flatten());
    if (first && first->header().attributes.compressed()) outcome.aborted.reset();
  }
  if (outcome.aborted) {
    add_aborted(data, *outcome.aborted);
  } else {
    data.aborted_transactions.reset();
  }
  if (!data.records || data.records->empty()) {
    data.records = std::move(outcome.records);
  } else {
    data.records->append(outcome.records);
  }
}

}  // namespace moldau::broker
