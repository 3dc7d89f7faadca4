#include "storage/internal/recovery/log_holes.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "record/placeholder.h"
#include "storage/encode_producers.h"
#include "storage/internal/cleaner/segment_swap.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/recovery/patched_segment.h"
#include "storage/internal/store_state.h"
#include "storage/key_files.h"

namespace moldau::storage::internal {
namespace {

std::unexpected<Error> not_now(const LogState& log) {
  return error(ErrorCode::kKafkaStorageError, log.path + " is being moved, changed or closed");
}

class CollectHoles final : public BatchVisitor {
 public:
  bool visit(const ScannedBatch& batch) override {
    const record::BatchHeader& header = batch.header;
    if (!record::is_placeholder(header)) return true;
    if (holes.empty() || holes.back().upto != header.base_offset) {
      holes.push_back({.from = header.base_offset});
    }
    holes.back().upto = header.next_offset();
    holes.back().ends_transaction |= header.attributes.transactional();
    return true;
  }

  std::vector<Hole> holes;
};

rt::Task<Result<std::vector<Hole>>> holes_of(LogState* log, SegmentRef segment) {
  if (!segment->exists) co_return std::vector<Hole>();
  CO_TRY(co_await write_deferred(log));
  const rt::FileRef file = CO_TRY(co_await open_segment(*log, segment));
  CollectHoles collect;
  const ScanEnd end = CO_TRY(co_await scan_segment(
      *log->store->loop, file,
      {.upto = segment->written, .crc_from = kNoCrc, .offset_min = segment->base_offset}, collect));
  if (!end.fault.empty()) co_return note_damage(*log, segment, end.position, end.fault);
  co_return std::move(collect.holes);
}

// Afterwards the active segment is empty and has its file, and all others are finished.
rt::Task<Result<void>> finish_all_segments(LogState* log) {
  const std::vector<SegmentRef> segments = log->segments;
  for (const SegmentRef& segment : segments) {
    if (segment == segments.back() && segment->size == 0) break;
    if (!co_await finish_segment(*log, segment)) co_return not_now(*log);
  }
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  CO_TRY(co_await open_segment(*log, log->segments.back()));
  co_return co_await sync_log(*log);
}

// Producer snapshots and transaction indexes may have been made with a placeholder in the place of
// a producer's batch: then a retry would be stored twice, or an aborted record would be read.
rt::Task<Result<void>> rebuild_producers(LogState* log) {
  const std::optional<base::Offset> stale_from = log->holes.producers_stale_from();
  if (!stale_from || log->segments.empty()) co_return Result<void>();
  const SegmentRef first =
      log->segment_for(std::max(*stale_from, log->segments.front()->base_offset));
  // A snapshot from before a purge may have a transaction whose marker is gone.
  if (log->compaction.purge().upto() > first->base_offset) {
    log->holes.clear_producers_stale();
    co_return Result<void>();
  }
  CO_TRY(co_await finish_all_segments(log));
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  const std::vector<SegmentRef> segments = log->segments;
  const base::Offset end = log->end;
  co_await remove_producer_snapshots(*log, first->base_offset + 1, end + 1);
  ++log->names_version;
  std::optional<logstate::ProducerState> producers;
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    if (segments[i]->base_offset < first->base_offset) continue;
    CO_TRY(co_await rebuild_txn_index(log, segments[i], &producers));
    ASSERT(producers.has_value());
    std::vector<rt::FileRef> to_sync;
    CO_TRY(co_await write_producer_snapshot(*log, segments[i + 1]->base_offset,
                                            encode_producers(*producers, *log->store->loop),
                                            to_sync));
    CO_TRY(co_await sync_files(*log, std::move(to_sync)));
  }
  CO_TRY(co_await sync_log(*log));
  if (log->end != end) co_return not_now(*log);
  if (producers) log->producer_state() = std::move(*producers);
  log->holes.clear_producers_stale();
  co_return Result<void>();
}

bool changes_producers(LogState& log, const std::vector<Patch>& patches) {
  for (const Patch& patch : patches) {
    for (const record::StoredBatch& batch : patch.batches) {
      if (!batch.header.has_producer_id()) continue;
      const logstate::ProducerEntry* known = log.producer_state().find(batch.header.producer_id);
      // Behind its last batches, a producer's older ones do not matter.
      const bool passed = known != nullptr && known->batch_count() > 0 &&
                          known->batch(0).last_offset > batch.header.last_offset();
      if (batch.header.attributes.transactional() || !passed) return true;
    }
  }
  return false;
}

bool has_gaps(const Patch& patch) {
  std::int64_t records = 0;
  for (const record::StoredBatch& batch : patch.batches) records += batch.header.record_count;
  return records < patch.upto - patch.from;
}

// The checkpoints and the journal must be ready for a new segment, as they are for compaction.
rt::Task<Result<void>> prepare_for_patches(LogState* log, const std::vector<Patch>* patches,
                                           base::Offset compacted_upto) {
  CO_TRY(co_await finish_all_segments(log));
  if (std::ranges::any_of(*patches, has_gaps)) {
    CO_TRY(
        co_await log->compaction.note_compacting(std::max(compacted_upto, patches->back().upto)));
    log->cleaned_upto = std::max(log->cleaned_upto, base::Offset(0));
  }
  // Compaction has to see the new records before it purges a tombstone that deletes one of them.
  if (log->cleaned_upto > patches->front().from) {
    CO_TRY(co_await log->compaction.note_compacting(log->cleaned_upto));
    log->cleaned_upto = patches->front().from;
  }
  const auto files = co_await disk_of(*log).list(log->path);
  if (!files) co_return io_error("list", log->path, files.error());
  for (const rt::DirectoryEntry& file : *files) {
    if (!file.name.ends_with(kKeyRunSuffix)) continue;
    CO_TRY(co_await remove_if_there(disk_of(*log), log->path + "/" + file.name));
  }
  CO_TRY(co_await sync_directory_of(*log));
  const base::Offset finished = log->active().base_offset;
  CO_TRY(co_await log->store->write_checkpoints(log->committer->directory()));
  co_return co_await note_durable(*log, finished);
}

rt::Task<Result<void>> fill_alone(LogState* log, const std::vector<Patch>* patches,
                                  base::Offset compacted_upto) {
  CO_TRY(co_await prepare_for_patches(log, patches, compacted_upto));
  const SegmentRef old = log->segment_for(patches->front().from);
  if (old == nullptr || !log->is_finished(old)) co_return not_now(*log);
  const std::uint64_t truncations = log->truncations;
  const auto fresh = co_await write_patched_segment(log, old, patches);
  if (!fresh) {
    co_await discard_cleaned(*log, old->base_offset);
    co_return std::unexpected(fresh.error());
  }
  if (changes_producers(*log, *patches)) log->holes.mark_producers_stale(old->base_offset);
  const auto replaced = co_await replace_segments(*log, {old}, *fresh, truncations);
  log->store->open_files.close(**fresh);  // It was opened under another name.
  if (!CO_TRY(replaced)) co_return not_now(*log);
  (*fresh)->unload_index();
  log->tombstones.forget_from(old->base_offset);
  ++log->past_changes;
  ++log->truncations;
  log->store->loop->mark("hole filled");
  // Before compaction goes by the transaction indexes.
  co_return co_await rebuild_producers(log);
}

}  // namespace

rt::Task<Result<Holes>> find_holes(LogState* log) {
  const base::Offset end = log->end;
  // A loss is noted before its placeholder is written.
  while (!log->failed() && (log->mending || log->durable_end < std::min(end, log->end))) {
    co_await log->changed.wait();
  }
  if (log->failed()) co_return std::unexpected(*log->failure);
  if (!log->holes.losses().empty()) CO_TRY(co_await rebuild_producers(log));
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  const std::vector<base::Offset> losses = log->holes.losses();
  std::set<base::Offset> notes(losses.begin(), losses.end());
  notes.insert(log->holes.wanted().begin(), log->holes.wanted().end());
  Holes holes;
  base::Offset scanned(-1);
  for (const base::Offset note : notes) {
    const SegmentRef segment = log->segment_for(note);
    if (segment == nullptr || segment->base_offset <= scanned) continue;
    scanned = segment->base_offset;
    const std::vector<Hole> found = CO_TRY(co_await holes_of(log, segment));
    if (found.empty()) continue;
    holes.all.insert(holes.all.end(), found.begin(), found.end());
    log->holes.note_wanted_later(found.front().from);
    // A follower notes only the first of several placeholders in a row.
    notes.insert(found.back().upto);
  }
  for (const base::Offset loss : losses) {
    const auto holds = [&](const Hole& hole) { return hole.from <= loss && loss < hole.upto; };
    if (std::ranges::any_of(holes.all, holds)) log->holes.note_wanted_later(loss);
    // With the note it had a placeholder, which was filled.
    if (std::ranges::count(log->holes.wanted(), loss) > 0) continue;
    auto& lowest = loss < log->log_start ? holes.missing_from : holes.unplaced;
    lowest = std::min(lowest.value_or(loss), loss);
  }
  std::erase_if(holes.all, [&](const Hole& hole) { return hole.upto <= log->log_start; });
  CO_TRY(co_await log->holes.save_wanted());
  co_return holes;
}

rt::Task<Result<void>> fill_holes(LogState* log, const std::vector<Patch>* patches,
                                  base::Offset compacted_upto) {
  // A move may take hours. Compaction gives up when it sees the count change.
  if (log->move == nullptr) ++log->truncations;
  while (log->cleaning && log->move == nullptr) co_await log->changed.wait();
  if (log->cleaning || !log->is_open() || log->holes.losses().empty()) co_return not_now(*log);
  log->cleaning = true;
  auto filled = co_await fill_alone(log, patches, compacted_upto);
  log->cleaning = false;
  log->wake();
  co_return filled;
}

}  // namespace moldau::storage::internal
