// Asks the leader for batches as for a hole, because a fetch would count as an acknowledgement.
#include "replication/reused_epoch.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "record/placeholder.h"
#include "replication/hole_filler.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// Half of what the controller skips, since the other history has had elections too.
constexpr std::int32_t kEpochLeapMin = 50'000;

constexpr std::uint32_t kComparedBytes = 1 << 20;

bool is_epoch_leap(base::LeaderEpoch from, base::LeaderEpoch to) {
  return from.value() <= to.value() - kEpochLeapMin;
}

struct ComparableBatches {
  std::vector<record::BatchHeader> headers;
  bool damaged = false;
  std::optional<base::Offset> end;
};

ComparableBatches comparable_batches(const base::SharedBytes& bytes) {
  ComparableBatches found;
  record::BatchIterator batches(bytes);
  while (const auto batch = batches.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    found.end = header.next_offset();
    if (batch->magic() != record::kMagic2 || !batch->check_crc() ||
        record::is_placeholder(header)) {
      found.damaged = true;
    } else if (header.record_count > 0) {
      found.headers.push_back(header);
    }
  }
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

struct EpochSearch {
  HoleRequest asked;
  // As far as was read, only the leader's compaction has taken the batches to compare.
  bool compacted_away = true;
};

// Nothing when the logs have no batch to compare there. The search has then moved on.
rt::Task<std::optional<EpochComparison::Kind>> compare_next_batches(ReplicaManager* replicas,
                                                                    Partition* partition,
                                                                    base::BrokerId leader,
                                                                    EpochSearch* search) {
  HoleRequest& asked = search->asked;
  using enum EpochComparison::Kind;
  const auto response = co_await ask_replica(replicas, leader, asked);
  if (!partition->live()) co_return kAskAgain;
  if (!response) {
    co_return response.error() == FillOutcome::Kind::kUnsupported ? kNoDifference : kAskAgain;
  }
  storage::Log& log = *partition->log();
  // The follower may have a claim to make. After a truncation it compares again.
  const base::Offset epoch_end = response->epoch_end.end_offset;
  if (response->epoch_end.epoch != asked.epoch || epoch_end < log.end_offset()) {
    co_return kNoDifference;
  }
  asked.from = std::max(asked.from, response->log_start);
  if (asked.from >= log.end_offset()) co_return kNoDifference;
  const auto read = co_await log.read(
      {.from = asked.from, .upto = log.end_offset(), .bytes_max = kComparedBytes});
  if (!read) co_return kAskAgain;
  const BatchComparison found = compare_batches(read->batches.flatten(), response->batches);
  if (found.different) co_return *found.different ? kDifferent : kNoDifference;
  if (found.damaged || !response->leads || response->compacted_upto <= log.end_offset()) {
    search->compacted_away = false;
  }
  asked.from = std::max(asked.from + 1, found.next.value_or(log.end_offset()));
  co_return std::nullopt;
}

std::optional<logstate::EpochEntry> entry_of_last_record(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return std::nullopt;
  const auto epoch = log.epoch_for_offset(log.end_offset() - 1);
  return epoch ? log.epochs().entry_for(*epoch) : std::nullopt;
}

}  // namespace

bool are_different_writes(const record::BatchHeader& a, const record::BatchHeader& b) {
  const auto is_as_written = [](const record::BatchHeader& header) {
    return header.record_count - 1 == header.last_offset_delta && !header.delete_horizon();
  };
  if (a.base_offset != b.base_offset || a.producer_id != b.producer_id) return true;
  return is_as_written(a) && is_as_written(b) && a.crc != b.crc;
}

BatchComparison compare_batches(const base::SharedBytes& own, const base::SharedBytes& theirs) {
  const ComparableBatches ours = comparable_batches(own);
  const ComparableBatches others = comparable_batches(theirs);
  BatchComparison found{.different = {},
                        .damaged = ours.damaged || others.damaged,
                        .next = std::min(ours.end, others.end)};
  auto other = others.headers.begin();
  for (const record::BatchHeader& header : ours.headers) {
    while (other != others.headers.end() && other->last_offset() < header.base_offset) ++other;
    if (other == others.headers.end() || other->base_offset > header.last_offset()) continue;
    found.different = are_different_writes(header, *other);
    break;
  }
  return found;
}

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
  const storage::Log& log = *partition->log();
  const auto last = entry_of_last_record(log);
  if (!last) co_return {};
  const base::Offset start = std::max(last->start_offset, log.log_start_offset());
  EpochSearch search{
      .asked = {.partition = partition->id(), .from = log.end_offset() - 1, .epoch = last->epoch}};
  auto kind = co_await compare_next_batches(replicas, partition, leader, &search);
  search.asked.from = start;
  while (!kind && search.asked.from < log.end_offset()) {
    kind = co_await compare_next_batches(replicas, partition, leader, &search);
  }
  // If the history is the same, later records have replaced these, and the log does not need them.
  if (!kind && search.compacted_away && yields_in_doubt(*replicas, search.asked)) {
    kind = EpochComparison::Kind::kDifferent;
  }
  co_return {.kind = kind.value_or(EpochComparison::Kind::kNoDifference), .epoch_start = start};
}

}  // namespace moldau::broker
