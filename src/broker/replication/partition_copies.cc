#include "replication/partition_copies.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "replication/replica_manager.h"

namespace moldau::broker {

rt::Task<> Partition::Copies::wait_for_turn(std::uint64_t ticket) const {
  while (partition_->serving_ticket_ != ticket) co_await partition_->turn_.wait();
}

ProduceOutcome Partition::Copies::append(std::vector<record::StoredBatch> batches) const {
  ProduceOutcome outcome;
  if (!partition_->may_append({}, outcome)) return outcome;
  base::Timestamp latest(-1);
  Traffic copied{.appends = batches.size()};
  for (record::StoredBatch& batch : batches) {
    batch.header.partition_leader_epoch = partition_->core().leader_epoch();
    latest = std::max(latest, batch.header.max_timestamp);
    copied.own_bytes += batch.size();
    copied.own_records += static_cast<std::uint64_t>(batch.header.record_count);
  }
  const auto info = partition_->log_->append_as_follower(std::move(batches));
  if (!info) {
    outcome.error = static_cast<wire::ErrorCode>(info.error().code);
    outcome.message = info.error().message;
    partition_->recovery_.repair.append_failed(info.error());
    return outcome;
  }
  *partition_->traffic_ += copied;
  partition_->replicas_->traffic() += copied;
  partition_->policy_->copied(latest);
  partition_->apply(partition_->core().step(replica::Appended{partition_->log_->end_offset()},
                                            partition_->now()));
  partition_->leader_.notify_followers(true);
  return outcome;
}

// It leads again in the same epoch. Its followers find that their logs are longer, and follow.
rt::Task<> Partition::Copies::rewind(base::Offset end) const {
  const Use use(*partition_);
  partition_->apply(partition_->core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  partition_->state_.step(Event::kTruncate);
  RemoteLog* remote = partition_->remote_log();
  // After a failure the log is as long as before, and the caller tries again.
  bool is_cut = true;
  if (remote != nullptr) is_cut = co_await remote->truncate(end);
  if (is_cut) static_cast<void>(co_await partition_->truncate_log({.end = end}));
  partition_->resume_after_change();
}

}  // namespace moldau::broker
