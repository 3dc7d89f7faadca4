// A leader that may be an older copy of its disk: what it holds back while no other replica has
// vouched for it, and what it makes up for afterwards.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "replica/repair.h"
#include "replication/kafka_controllers.h"
#include "replication/log_claims.h"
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
logstate::EpochEndOffset LogClaims::end_for_consumer(base::LeaderEpoch requested) {
  const logstate::EpochEndOffset found = core().end_offset_for(requested, log()->epochs());
  if (requested == core().leader_epoch() || !core().leaves_end_open(found.end_offset) ||
      has_controller_of_kafka(*replicas()->image())) {
    return found;
  }
  apply(core().step(replica::EndLeftOpen{}, now()));
  return {.epoch = requested, .end_offset = kOpenEpochEnd};
}

void LogClaims::sync_unshared() {
  const std::optional<base::Offset> from = log()->unshared_from();
  if (from == core().unshared_from()) return;
  apply(core().step(replica::Unshared{from}, now()));
  partition().as_leader().notify_followers(true);
}

void LogClaims::note_missed_deletion(base::Offset deleted_below) {
  // The epochs of a tiered log do not show lost files, so a single follower proves nothing there.
  if (partition().remote_log() != nullptr && core().followers().size() < 2) return;
  // A rewind takes the start back on purpose.
  if (core().trusted() || core().overrules() ||
      partition().recovery().keeper.copy_facts().may_have_rewound)
    return;
  deleted_on_follower_ = std::max(deleted_on_follower_, deleted_below);
  resolve_if_due();
}

base::Offset LogClaims::deletion_due() const {
  const base::Offset start = std::min(deleted_on_follower_, core().high_watermark());
  if (start <= core().log_start()) return start;
  if (!storage::may_remove({.who = storage::Remover::kMissedTrim}, log()->removal_facts())) {
    return core().log_start();
  }
  const std::vector<base::BrokerId> followers = core().followers();
  const auto agreeing =
      std::ranges::count_if(followers, [&](base::BrokerId id) { return core().starts_later(id); });
  const replica::MissedDeletion deletion{.followers = followers.size(),
                                         .agreeing = static_cast<std::size_t>(agreeing),
                                         .still_held = !core().followers_with(start - 1).empty()};
  return replica::may_repeat(deletion) ? start : core().log_start();
}

rt::Task<bool> LogClaims::repeat_deletion(base::Offset start) {
  if (core().followers().size() < 2) {
    const storage::Result<void> kept = co_await log()->set_aside_below(start);
    if (!kept) {
      LOG_WARN(replicas()->loop().log(), "replication",
               "the follower of {topic}-{partition} has deleted the records below offset {offset}. "
               "This leader serves them until it can set them aside: {error}",
               partition().topic(), partition().id().partition, start, kept.error().message);
      co_await pause_for(kSetAsideAgainAfter);
    }
    if (!kept || !partition().live() || deletion_due() < start) co_return false;
  }
  LOG_INFO(replicas()->loop().log(), "replication",
           "a follower shows that the records of {topic}-{partition} below offset {offset} were "
           "deleted; this leader deletes them too",
           partition().topic(), partition().id().partition, start);
  co_return (co_await log()->delete_records_to(start, storage::Remover::kMissedTrim)).has_value();
}

void LogClaims::resolve_if_due() {
  if (resolving_ || (!core().must_share() && deletion_due() <= core().log_start())) return;
  resolving_ = true;
  replicas()->spawn(resolve_of(replicas(), partition().id()));
}

rt::Task<> LogClaims::resolve_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || !partition->live()) co_return;
  const Partition::Use use(*partition);
  LogClaims& self = partition->recovery().claims;
  storage::Log& log = *partition->log();
  bool done = false;
  if (self.core().must_share()) {
    done = (co_await log.end_unshared()).has_value();
    self.sync_unshared();
  } else if (const base::Offset start = self.deletion_due(); start > log.log_start_offset()) {
    done = co_await self.repeat_deletion(start);
  }
  if (!done) co_await self.pause_for(kResolveAgainAfter);
  self.resolving_ = false;
  self.resolve_if_due();
}

}  // namespace moldau::broker
