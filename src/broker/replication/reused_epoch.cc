// Asks the leader for batches as for a hole, because a fetch would count as an acknowledgement.
#include "replication/reused_epoch.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "config/epoch_jumps.h"
#include "record/divergence.h"
#include "replication/hole_filler.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

constexpr std::uint32_t kComparedBytes = 1 << 20;

bool is_epoch_leap(base::LeaderEpoch from, base::LeaderEpoch to) {
  return from.value() <= to.value() - config::kEpochLeapMin;
}

std::vector<record::BatchView> batches_of_read(const base::SharedBytes& bytes) {
  std::vector<record::BatchView> found;
  record::BatchIterator batches(bytes);
  while (auto batch = batches.next().value_or(std::nullopt)) found.push_back(std::move(*batch));
  return found;
}

// A replica that the controller may elect must not cut its log on a doubt.
bool yields_in_doubt(const ReplicaManager& replicas, const HoleRequest& asked) {
  const ImagePtr image = replicas.image();
  const metadata::Partition* now = image->partition(asked.partition);
  return now != nullptr && is_epoch_leap(asked.epoch, now->leader_epoch) &&
         !now->isr.contains(replicas.node_id()) &&
         !now->eligible_leader_replicas.contains(replicas.node_id());
}

std::optional<logstate::EpochEntry> entry_of_last_record(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return std::nullopt;
  const auto epoch = log.epoch_for_offset(log.end_offset() - 1);
  return epoch ? log.epochs().entry_for(*epoch) : std::nullopt;
}

}  // namespace

// A second restore of one backup repeats the leaps too, so after the first no distance proves
// anything. But a broker that gives up its metadata leaves the ISR, so its members have one
// history.
bool may_be_reused(base::LeaderEpoch last, base::LeaderEpoch current, bool in_sync) {
  return is_epoch_leap(last, current) || (!in_sync && is_epoch_leap(base::LeaderEpoch(0), last));
}

bool may_end_in_reused_epoch(const ReplicaManager& replicas, Partition& partition) {
  const auto last = entry_of_last_record(*partition.log());
  if (!last || partition.remote_log() != nullptr) return false;
  const ImagePtr image = replicas.image();
  const metadata::Partition* now = image->partition(partition.id());
  return may_be_reused(last->epoch, partition.replica()->leader_epoch(),
                       now != nullptr && now->isr.contains(replicas.node_id()));
}

rt::Task<EpochComparison> compare_last_epoch(ReplicaManager* replicas, Partition* partition,
                                             base::BrokerId leader) {
  const Partition::Use use(*partition);
  using enum EpochComparison::Kind;
  storage::Log& log = *partition->log();
  const auto last = entry_of_last_record(log);
  if (!last) co_return {};
  const base::Offset start = std::max(last->start_offset, log.log_start_offset());
  const base::Offset end = log.end_offset();
  HoleRequest asked{.partition = partition->id(), .from = start, .epoch = last->epoch};
  // As far as was read, only the leader's compaction has taken the batches to compare.
  bool compacted_away = true;
  record::DivergenceSearch search(start, end);
  while (const std::optional<base::Offset> at = search.next()) {
    asked.from = *at;
    const auto response = co_await ask_replica(replicas, leader, asked);
    if (!partition->live()) co_return {kAskAgain};
    if (!response) {
      co_return {response.error() == FillOutcome::Kind::kUnsupported ? kNoDifference : kAskAgain};
    }
    // The follower may have a claim to make. After a truncation it compares again.
    if (response->epoch_end.epoch != asked.epoch || response->epoch_end.end_offset < end ||
        response->log_start >= end) {
      co_return {kNoDifference};
    }
    if (response->log_start > *at) {
      search.pass_below(response->log_start);
      continue;
    }
    const auto read = co_await log.read({.from = *at, .upto = end, .bytes_max = kComparedBytes});
    if (!read) co_return {kAskAgain};
    auto compare = [own = read->batches.flatten(), theirs = response->batches, end] {
      return record::compare_reads(batches_of_read(own), batches_of_read(theirs), end);
    };
    const record::Comparison found = co_await rt::run_work(replicas->loop(), std::move(compare));
    // An epoch has one writer, so any batch of it decides.
    if (found.match == record::Match::kSame) co_return {kNoDifference};
    if (found.match == record::Match::kDifferent) co_return {kDifferent, start};
    if (found.damaged || !response->leads || response->compacted_upto <= end)
      compacted_away = false;
    search.take(found);
  }
  // If the history is the same, later records have replaced these, and the log does not need them.
  co_return {compacted_away && yields_in_doubt(*replicas, asked) ? kDifferent : kNoDifference,
             start};
}

}  // namespace moldau::broker
