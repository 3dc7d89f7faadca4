// Asks the leader for batches as for a hole, because a fetch would count as an acknowledgement.
#include "replication/reused_epoch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "record/placeholder.h"
#include "replication/hole_exchange.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {
namespace {

// Half of what the controller skips, since the other history has had elections too.
constexpr std::int32_t kEpochLeapMin = 50'000;

// Nothing when damage or compaction has taken all its records.
std::optional<record::BatchHeader> first_intact_header(const base::SharedBytes& batches) {
  const auto batch = record::BatchView::parse(batches);
  if (!batch || batch->magic() != record::kMagic2 || !batch->check_crc() ||
      record::is_placeholder(batch->header()) || batch->header().record_count == 0) {
    return std::nullopt;
  }
  return batch->header();
}

// Of two batches that share an offset. Compaction keeps a batch's offsets and its producer.
bool are_different_writes(const record::BatchHeader& a, const record::BatchHeader& b) {
  const auto is_as_written = [](const record::BatchHeader& header) {
    return header.record_count - 1 == header.last_offset_delta && !header.delete_horizon();
  };
  if (a.base_offset != b.base_offset || a.producer_id != b.producer_id) return true;
  return is_as_written(a) && is_as_written(b) && a.crc != b.crc;
}

// Nothing when the logs have no batch to compare there.
rt::Task<std::optional<EpochComparison::Kind>> compare_first_batch(ReplicaManager* replicas,
                                                                   Partition* partition,
                                                                   base::BrokerId leader,
                                                                   HoleRequest asked) {
  using enum EpochComparison::Kind;
  wire::FetchRequest request;
  request.replica_state.replica_id = replicas->node_id();
  request.unknown_tags.push_back(hole_tag(asked));
  const auto fetched =
      co_await replicas->brokers().call<wire::FetchResponse>(leader, std::move(request));
  if (!fetched || !partition->live()) co_return kAskAgain;
  const std::optional<HoleResponse> response = hole_response_in(fetched->unknown_tags);
  if (!response) co_return kNoDifference;  // Apache Kafka, or an older release
  if (!response->ready) co_return kAskAgain;
  storage::Log& log = *partition->log();
  // The follower may have a claim to make. After a truncation it compares again.
  const base::Offset epoch_end = response->epoch_end.end_offset;
  if (response->epoch_end.epoch != asked.epoch || epoch_end < log.end_offset()) {
    co_return kNoDifference;
  }
  const auto theirs = first_intact_header(response->batches);
  if (!theirs || theirs->base_offset >= log.end_offset()) co_return std::nullopt;
  const auto read = co_await log.read({.from = std::max(asked.from, theirs->base_offset),
                                       .upto = log.end_offset(),
                                       .bytes_max = 1});
  if (!read) co_return kAskAgain;
  const auto own = first_intact_header(read->batches.flatten());
  if (!own || own->base_offset > theirs->last_offset()) co_return std::nullopt;
  co_return are_different_writes(*own, *theirs) ? kDifferent : kNoDifference;
}

std::optional<logstate::EpochEntry> entry_of_last_record(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return std::nullopt;
  const auto epoch = log.epoch_for_offset(log.end_offset() - 1);
  return epoch ? log.epochs().entry_for(*epoch) : std::nullopt;
}

}  // namespace

bool may_end_in_reused_epoch(Partition& partition) {
  const auto last = entry_of_last_record(*partition.log());
  return last && partition.tier() == nullptr &&
         last->epoch.value() <= partition.replica()->leader_epoch().value() - kEpochLeapMin;
}

rt::Task<EpochComparison> compare_last_epoch(ReplicaManager* replicas, Partition* partition,
                                             base::BrokerId leader) {
  const Partition::Use use(*partition);
  const storage::Log& log = *partition->log();
  const auto last = entry_of_last_record(log);
  if (!last) co_return {};
  const base::Offset start = std::max(last->start_offset, log.log_start_offset());
  HoleRequest asked{
      .partition = partition->id(), .from = log.end_offset() - 1, .epoch = last->epoch};
  auto kind = co_await compare_first_batch(replicas, partition, leader, asked);
  if (!kind) {
    asked.from = start;
    kind = co_await compare_first_batch(replicas, partition, leader, asked);
  }
  co_return {.kind = kind.value_or(EpochComparison::Kind::kNoDifference), .epoch_start = start};
}

}  // namespace moldau::broker
