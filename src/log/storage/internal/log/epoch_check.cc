#include "storage/internal/log/epoch_check.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "record/placeholder.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

// The cache's epoch for the batch, or the batch's own where the cache cannot tell.
base::LeaderEpoch expected_epoch(const LogState& log, const record::BatchHeader& header) {
  const base::LeaderEpoch own = header.partition_leader_epoch;
  // Apache Kafka has written batches without an epoch.
  if (header.magic != record::kMagic2 || own == base::kNoLeaderEpoch) return own;
  // By the last offset, since the log start may lie inside the batch.
  const base::LeaderEpoch cached = log.epochs.epoch_for_offset(header.last_offset()).value_or(own);
  // A placeholder may stand for records of several epochs, and has the first of them.
  if (own < cached && record::is_placeholder(header)) return own;
  return cached;
}

// Whether the batch at `offset` is another one that contradicts the cache, with an epoch in order.
rt::Task<bool> neighbour_supports(LogState* log, record::BatchHeader doubted, base::Offset offset) {
  if (offset < log->log_start) co_return false;
  const std::optional<record::BatchHeader> neighbour =
      (co_await read_header(*log, offset)).value_or(std::nullopt);
  if (!neighbour || neighbour->base_offset == doubted.base_offset) co_return false;
  const base::LeaderEpoch epoch = neighbour->partition_leader_epoch;
  if (epoch == expected_epoch(*log, *neighbour)) co_return false;
  const base::LeaderEpoch own = doubted.partition_leader_epoch;
  co_return neighbour->base_offset < doubted.base_offset ? epoch <= own : own <= epoch;
}

void report_damaged_epoch(LogState& log, const record::BatchHeader& header,
                          base::LeaderEpoch expected) {
  log.store->loop->mark("damaged epoch corrected");
  if (std::exchange(log.logged_damaged_epoch, true)) return;
  LOG_ERROR(log.store->loop->log(), "storage",
            "the batch at offset {offset} of {path} has leader epoch {stored}, and the log's epoch "
            "history says {expected}. Its records are whole, and it is served with the latter. "
            "Check the disk; further such batches of this log are not logged",
            header.base_offset, log.path, header.partition_leader_epoch.value(), expected.value());
}

}  // namespace

std::vector<SuspectBatch> find_suspect_epochs(const LogState& log,
                                              const base::SharedBytes& batches) {
  std::vector<SuspectBatch> doubted;
  if (log.is_metadata) return doubted;
  base::LeaderEpoch previous = base::kNoLeaderEpoch;
  std::size_t run = 0;  // batches in a row that contradict the cache, and whose epochs never fall
  record::BatchIterator iterator(batches);
  for (;;) {
    const std::size_t position = iterator.position();
    const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt);
    if (!batch) return doubted;
    const base::LeaderEpoch epoch = batch->header().partition_leader_epoch;
    if (std::exchange(previous, epoch) > epoch) run = 0;
    run = epoch == expected_epoch(log, batch->header()) ? 0 : run + 1;
    if (run == 1) doubted.push_back({.position = position, .header = batch->header()});
    if (run == 2) doubted.pop_back();
  }
}

rt::Task<base::SharedBytes> correct_epochs(LogState* log, base::SharedBytes batches,
                                           std::vector<SuspectBatch> doubted) {
  const std::uint64_t truncations = log->truncations;
  base::ByteBuffer copy(batches.size());
  const base::MutableBytes bytes = copy.extend(batches.size());
  std::ranges::copy(batches.span(), bytes.begin());
  for (SuspectBatch& batch : doubted) {
    record::BatchHeader& header = batch.header;
    const bool first = batch.position == 0;
    const bool last = batch.position + header.size() == batches.size();
    if (first && co_await neighbour_supports(log, header, header.base_offset - 1)) continue;
    if (last && co_await neighbour_supports(log, header, header.next_offset())) continue;
    if (truncations != log->truncations) break;
    const base::LeaderEpoch expected = expected_epoch(*log, header);
    report_damaged_epoch(*log, header, expected);
    header.partition_leader_epoch = expected;
    record::write_header(header, bytes.data() + batch.position);
  }
  co_return copy.freeze();
}

}  // namespace moldau::storage::internal
