// The part of Puller that writes a mirror: the same batches at the same offsets, and only as long
// as the mirror stays a prefix of its source.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "linker/puller.h"
#include "links/plan.h"

namespace moldau::linker {

// Batches here carry this cluster's leader epochs, so the source cannot check the last one by its
// epoch. It is fetched once more instead, and compared.
rt::Task<bool> Puller::prepare_mirror(PullRef pull, broker::Partition* partition) {
  storage::Log* log = partition->log();
  const base::Offset end = log->end_offset();
  pull->unverified.reset();
  pull->cursor = std::max(end, pull->target.from);
  if (end == log->log_start_offset()) co_return true;
  if (base::planted(base::PlantedBug::kMirrorSkipsBatch)) {
    pull->cursor = end + 1;
    co_return true;
  }
  const auto read = co_await log->read({.from = end - 1, .upto = end, .bytes_max = 1});
  if (!read || writable(*pull) != partition || log->end_offset() != end) co_return false;
  if (const auto last = record::BatchView::parse(read->batches.flatten())) {
    pull->unverified = last->header();
    pull->cursor = end - 1;
  }
  co_return true;
}

bool Puller::verify(Pull& pull, links::Batches& batches) {
  if (!pull.unverified || batches.empty()) return true;
  const record::BatchHeader own = *pull.unverified;
  // Else compaction has taken the batch at the source.
  if (batches.front().header().base_offset < own.next_offset()) {
    if (!links::is_same_batch(own, batches.front().header())) {
      halt(pull, "The source has other records at offset " +
                     std::to_string(own.base_offset.value()) +
                     " than the mirror. Delete the mirror to copy it afresh, or keep it with "
                     "moldau link failover.");
      return false;
    }
    loop_->mark("mirror verified");
    batches.erase(batches.begin());
  }
  pull.unverified.reset();
  pull.cursor = own.next_offset();
  return true;
}

// A tombstone stays for delete.retention.ms. If the mirror has been behind for longer, a hole may
// be one for a key whose old value the mirror would keep for ever.
bool Puller::may_have_missed_tombstones(Pull& pull, const broker::Partition& partition,
                                        const links::Batches& batches) const {
  const base::Timestamp now = loop_->wall_now();
  const storage::Log& log = *partition.log();
  if (log.end_offset() == log.log_start_offset()) pull.complete_at = now;
  const auto window = std::max(partition.config().delete_retention, links::kTombstoneWindowMin);
  return partition.config().cleanup_compact && !skips_lost() &&
         now - std::max(pull.complete_at, pull.target.synced) > window.count() &&
         links::has_holes(batches, pull.cursor);
}

bool Puller::take_mirrored(Pull& pull, links::Batches batches, base::Offset source_end) {
  ASSERT(kind_ == PullKind::kMirror);
  broker::Partition* partition = writable(pull);
  if (partition == nullptr) {
    retry(pull);
    return false;
  }
  if (!verify(pull, batches)) return false;
  if (pull.unverified) return true;
  if (may_have_missed_tombstones(pull, *partition, batches)) {
    halt(pull,
         "The mirror was behind for longer than delete.retention.ms, and the source has compacted "
         "meanwhile: deleted keys could stay here. Delete the mirror to copy it afresh, or accept "
         "that with: moldau link resume " +
             link_.name + " --skip-lost");
    return false;
  }
  const base::Offset end = partition->log()->end_offset();
  std::vector<record::StoredBatch> stored;
  stored.reserve(batches.size());
  for (const record::BatchView& batch : batches) {
    if (base::planted(base::PlantedBug::kMirrorSkipsBatch) &&
        batch.header().base_offset < pull.cursor) {
      continue;
    }
    stored.push_back(batch.stored());
  }
  // The source has nothing left, and its offsets shall go on here all the same.
  if (stored.empty() && end < pull.cursor && source_end == pull.cursor) {
    stored.push_back(links::reset_batch(pull.cursor - 1, loop_->wall_now()));
  }
  if (stored.empty()) return true;
  const base::Offset next = stored.back().header.next_offset();
  if (!append(pull, *partition, std::move(stored))) return false;
  partition->log()->bound_fetched_gaps(source_end);
  if (end == base::Offset(0) && pull.cursor > end) pull.new_start = pull.cursor;
  pull.cursor = next;
  return true;
}

// For the looks only: consumers pass over the gap at the beginning in any case.
rt::Task<> Puller::move_start(PullRef pull) {
  broker::Partition* partition = writable(*pull);
  if (partition == nullptr || partition->log()->high_watermark() < pull->new_start) co_return;
  const broker::Partition::Use use(*partition);
  static_cast<void>(co_await partition->log()->delete_records_to(
      std::exchange(pull->new_start, base::kNoOffset)));
}

}  // namespace moldau::linker
