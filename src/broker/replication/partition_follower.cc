#include "replication/partition_follower.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "replication/partition.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"
#include "replication/throttled_replicas.h"

namespace moldau::broker {

void PartitionFollower::note_registration(const metadata::Partition& registration) {
  being_added_ = registration.adding_replicas.contains(replicas()->node_id());
  in_isr_ = registration.isr.contains(replicas()->node_id());
  paced_ = is_paced();
}

bool PartitionFollower::is_paced() const {
  return being_added_ &&
         (paced_ || replicas()->node().throttles().balancing.load(std::memory_order_relaxed));
}

bool PartitionFollower::serves_consumers() const {
  return in_isr_ && replicas()->serves_from_followers();
}

ReplicationThrottle* PartitionFollower::throttle_from(base::Offset from) const {
  if (in_isr_) return nullptr;
  ReplicationThrottles& throttles = replicas()->node().throttles();
  if (throttles.follower.has_limit() &&
      names_replica(partition().config().follower_throttled_replicas, partition().id().partition,
                    replicas()->node_id())) {
    return &throttles.follower;
  }
  if (!is_paced()) return nullptr;
  // If later records counted too, producers could keep the replica from ever catching up.
  return copy_end_ == base::kNoOffset || from < copy_end_ ? &throttles.new_replicas : nullptr;
}

bool PartitionFollower::is_throttled() const {
  return log() != nullptr && throttle_from(log()->end_offset()) != nullptr;
}

std::optional<std::int64_t> PartitionFollower::lag() const {
  if (log() == nullptr || leader_high_watermark_ == base::kNoOffset) return std::nullopt;
  return std::max<std::int64_t>(0, leader_high_watermark_ - log()->end_offset());
}

void PartitionFollower::change_fetcher() {
  leader_high_watermark_ = base::kNoOffset;
  if (fetcher_ != nullptr) std::exchange(fetcher_, nullptr)->remove(partition().id());
  if (core().role() != replica::Role::kFollower || core().leader() == base::kNoBroker) return;
  fetcher_ = &replicas()->fetchers().of_leader(core().leader());
  fetcher_->add(partition());
}

rt::Task<storage::Result<void>> PartitionFollower::prepare_to_follow() {
  const Partition::Use use(partition());
  const ReplicaFetcher* fetcher = fetcher_;
  CO_TRY(co_await log()->prepare());
  // This copy has begun before the broker's start, and balancing may have been turned off since.
  if (being_added_ && copy_end_ == base::kNoOffset && log()->end_offset() > base::Offset(0) &&
      replicas()->node().throttles().balancing_is_set.load(std::memory_order_relaxed)) {
    paced_ = true;
  }
  if (partition().remote_log() != nullptr && fetcher_ == fetcher && !state().held() &&
      remote()->is_half_seeded()) {
    CO_TRY(co_await partition().truncate({.end = log()->log_start_offset(), .everything = true}));
  }
  partition().recovery().repair.check_for_loss(*log());
  CO_TRY(co_await log()->wait_durable(log()->end_offset()));
  const replica::MissingStart& missing = partition().recovery().keeper.missing_on_leader();
  // As in append_fetched(), for a leader that has no record left to send.
  if (!log()->latest_epoch() && missing.overlaps(base::Offset(0), log()->log_start_offset())) {
    log()->assign_epoch_start(base::LeaderEpoch(0), missing.from);
    CO_TRY(co_await log()->flush());
  }
  // A truncation leaves the note behind.
  if (!log()->unshared_from()) CO_TRY(co_await log()->end_unshared());
  // This replica led an epoch without records. The leader may send more of the epoch before it.
  const auto latest = log()->epochs().latest();
  // The claim of a log whose records were all deleted needs that entry.
  const bool emptied = log()->log_start_offset() == log()->end_offset() &&
                       log()->end_offset() > base::Offset(0) && partition().remote_log() == nullptr;
  if (fetcher_ == fetcher && !emptied && latest && latest->start_offset >= log()->end_offset()) {
    CO_TRY(co_await log()->truncate_to(log()->end_offset()));
  }
  co_return {};
}

storage::Result<void> PartitionFollower::append_fetched(std::span<record::StoredBatch> batches) {
  std::size_t bytes = 0;
  for (const record::StoredBatch& batch : batches) bytes += batch.size();
  partition().recovery().repair.want_lost_records(batches);
  const replica::MissingStart& missing = partition().recovery().keeper.missing_on_leader();
  // Else this replica, once it leads, would make others delete what its leader has only lost.
  if (!missing.empty() && !log()->epochs().earliest()) {
    log()->assign_epoch_start(batches.front().header.partition_leader_epoch, missing.from);
  }
  const auto appended = log()->append_as_follower(batches);
  if (!appended) {
    partition().recovery().repair.append_failed(appended.error());
    return std::unexpected(appended.error());
  }
  partition().recovery().repair.seek_wanted();
  replicas()->traffic().replicated_in_bytes += bytes;
  apply(core().step(replica::Appended{log()->end_offset()}, now()));
  return {};
}

void PartitionFollower::set_leader_high_watermark(base::Offset offset) {
  leader_high_watermark_ = offset;
  if (being_added_ && copy_end_ == base::kNoOffset) copy_end_ = offset;
  paced_ = is_paced();
  apply(core().step(replica::LeaderHighWatermark{offset}, now()));
  if (remote() != nullptr) remote()->leader_has(offset);
}

}  // namespace moldau::broker
