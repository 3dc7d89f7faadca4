// A leader that may be an older copy of its disk: what it holds back while no other replica has
// vouched for it, and what it makes up for afterwards.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "replication/kafka_controllers.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kResolveAgainAfter = std::chrono::seconds(1);
constexpr base::Duration kSetAsideAgainAfter = std::chrono::seconds(5);
constexpr base::Offset kOpenEpochEnd{INT64_MAX};

}  // namespace

// The request does not say where the consumer is. With an open end it goes on to fetch, which
// serves one that is behind and holds one that is ahead.
logstate::EpochEndOffset Partition::end_for_consumer(base::LeaderEpoch requested) {
  const logstate::EpochEndOffset found = core().end_offset_for(requested, log_->epochs());
  if (requested == core().leader_epoch() || !core().leaves_end_open(found.end_offset) ||
      has_controller_of_kafka(*replicas_->image())) {
    return found;
  }
  apply(core().step(replica::EndLeftOpen{}, now()));
  return {.epoch = requested, .end_offset = kOpenEpochEnd};
}

void Partition::tell_core_of_unshared() {
  const std::optional<base::Offset> from = log_->unshared_from();
  if (from == core().unshared_from()) return;
  apply(core().step(replica::Unshared{from}, now()));
  notify_followers(true);
}

void Partition::note_missed_deletion(base::Offset deleted_below) {
  // The epochs of a tiered log do not show lost files, so a single follower proves nothing there.
  if (remote_log() != nullptr && core().followers().size() < 2) return;
  // A rewind takes the start back on purpose.
  if (core().trusted() || core().overrules() || copy_facts().may_have_rewound) return;
  deleted_on_follower_ = std::max(deleted_on_follower_, deleted_below);
  resolve_doubt_if_due();
}

// A follower may start late because it has lost files unnoticed. So a second one has to agree, if
// the partition has one; otherwise the records are set aside.
base::Offset Partition::deletion_due() const {
  const base::Offset start = std::min(deleted_on_follower_, core().high_watermark());
  if (start <= core().log_start()) return start;
  const std::vector<base::BrokerId> followers = core().followers();
  const auto agreeing =
      std::ranges::count_if(followers, [&](base::BrokerId id) { return core().starts_later(id); });
  if (agreeing < std::min<std::ptrdiff_t>(2, std::ssize(followers))) return core().log_start();
  const bool still_held = !core().followers_with(start - 1).empty();
  return still_held ? core().log_start() : start;
}

rt::Task<bool> Partition::repeat_deletion(base::Offset start) {
  if (core().followers().size() < 2) {
    const storage::Result<void> kept = co_await log_->set_aside_below(start);
    if (!kept) {
      LOG_WARN(replicas_->loop().log(), "replication",
               "the follower of {topic}-{partition} has deleted the records below offset {offset}. "
               "This leader serves them until it can set them aside: {error}",
               topic_, id_.partition, start, kept.error().message);
      co_await pause_for(kSetAsideAgainAfter);
    }
    if (!kept || !live() || deletion_due() < start) co_return false;
  }
  LOG_INFO(replicas_->loop().log(), "replication",
           "a follower shows that the records of {topic}-{partition} below offset {offset} were "
           "deleted; this leader deletes them too",
           topic_, id_.partition, start);
  co_return (co_await log_->delete_records_to(start)).has_value();
}

void Partition::resolve_doubt_if_due() {
  if (resolving_ || (!core().must_share() && deletion_due() <= core().log_start())) return;
  resolving_ = true;
  replicas_->spawn(resolve_doubt_of(replicas_, id_));
}

rt::Task<> Partition::resolve_doubt_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || !partition->live()) co_return;
  const Use use(*partition);
  storage::Log& log = *partition->log_;
  bool done = false;
  if (partition->core().must_share()) {
    done = (co_await log.end_unshared()).has_value();
    partition->tell_core_of_unshared();
  } else if (const base::Offset start = partition->deletion_due(); start > log.log_start_offset()) {
    done = co_await partition->repeat_deletion(start);
  }
  if (!done) co_await partition->pause_for(kResolveAgainAfter);
  partition->resolving_ = false;
  partition->resolve_doubt_if_due();
}

}  // namespace moldau::broker
