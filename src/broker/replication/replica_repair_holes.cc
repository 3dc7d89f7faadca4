// A replica may serve with holes: it led when no other replica responded, or it has copied such a
// leader's placeholders. It asks the other replicas until each has responded. When one has the
// records, it withdraws as if it had just lost them (replica_repair.cc), and so never changes its
// log under a reader, a coordinator or an append.
#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "record/placeholder.h"
#include "replication/hole_filler.h"
#include "replication/partition.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"
#include "replication/replica_repair.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kSeekPause = std::chrono::seconds(1);
// A replica that cannot take the records must not give up its role again and again.
constexpr base::Duration kReopenPauseMax = std::chrono::hours(1);

}  // namespace

struct ReplicaRepair::Seeking {
  // What the log said when `holes` were found.
  std::vector<base::Offset> notes;
  std::uint64_t past = 0;
  std::vector<storage::Hole> holes;
  std::set<base::BrokerId> lacking;
  base::Duration pause;  // after the next withdrawal
  base::Instant not_before;
};

void ReplicaRepair::want_lost_records(std::span<const record::StoredBatch> batches) {
  bool in_hole = false;
  for (const record::StoredBatch& batch : batches) {
    const bool begins = !std::exchange(in_hole, record::is_placeholder(batch.header)) && in_hole;
    if (begins) log()->want(batch.header.base_offset);
  }
}

void ReplicaRepair::seek_wanted() {
  if (seeking_ || log()->wanted().empty() || !state().live()) return;
  seeking_ = true;
  replicas()->spawn(seek_wanted_of(replicas(), partition().id()));
}

rt::Task<> ReplicaRepair::seek_wanted_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr) co_return;
  ReplicaRepair& self = partition->recovery().repair;
  if (!self.seeking_) co_return;
  const Partition::Use use(*partition);
  Seeking seeking{.pause = kSeekPause};
  while (partition->live() && !partition->log()->wanted().empty()) {
    co_await self.seek_once(&seeking);
    if (partition->live() && !partition->recovery().keeper.is_incomplete()) {
      partition->as_leader().notify_followers(true);
      if (ReplicaFetcher* fetcher = partition->as_follower().fetcher()) fetcher->tell_leader(id);
    }
    co_await self.pause_for(kSeekPause);
  }
  self.seeking_ = false;
}

rt::Task<> ReplicaRepair::seek_once(Seeking* seeking) {
  if (state().held()) co_return;
  if (!may_withdraw()) {
    // It cannot get the records, so compaction, forks and the tier shall not wait for them.
    if (!co_await log()->note_gone(log()->wanted())) co_return;
    static_cast<void>(co_await log()->forget_wanted(log()->wanted()));
    co_return;
  }
  if (log()->lost_from() || now() < seeking->not_before) co_return;
  if (seeking->notes != log()->wanted() || seeking->past != log()->past_changes()) {
    seeking->past = log()->past_changes();
    seeking->notes = log()->wanted();
    seeking->lacking.clear();
    auto holes = co_await log()->holes();
    if (!holes) {
      seeking->notes.clear();
      co_return;
    }
    seeking->holes = std::move(holes->all);
  }
  std::erase_if(seeking->holes,
                [&](const storage::Hole& hole) { return hole.upto <= log()->log_start_offset(); });
  bool all_lack = true;
  for (const base::BrokerId other : other_replicas()) {
    if (seeking->holes.empty() || seeking->lacking.contains(other)) continue;
    HoleFiller filler(*replicas(), partition(), other, HoleFiller::Mode::kLook);
    const FillOutcome outcome = co_await filler.run(seeking->holes);
    if (!partition().live() || state().held() || log()->lost_from()) co_return;
    if (outcome.found) {
      seeking->not_before = now() + seeking->pause;
      seeking->pause = std::min(2 * seeking->pause, kReopenPauseMax);
      replicas()->loop().mark("lost records found elsewhere");
      // After an error the next look finds them again.
      static_cast<void>(co_await log()->reopen_loss());
      co_return;
    }
    if (outcome.kind == FillOutcome::Kind::kAsked) {
      seeking->lacking.insert(other);
    } else {
      all_lack = false;
    }
  }
  // New notes may share their segment with the old ones. The next look has both.
  const auto is_unchanged = [&] {
    return !log()->lost_from() && seeking->notes == log()->wanted() &&
           seeking->past == log()->past_changes();
  };
  if (!all_lack || !is_unchanged()) co_return;
  std::vector<base::Offset> gone;
  gone.reserve(seeking->holes.size());
  for (const storage::Hole& hole : seeking->holes) gone.push_back(hole.upto - 1);
  if (co_await log()->note_gone(std::move(gone)) && is_unchanged()) {
    static_cast<void>(co_await log()->forget_wanted(seeking->notes));
  }
}

}  // namespace moldau::broker
