// The files that LogLoader removes: orphaned indexes, and segments that are no part of the log.
#include <algorithm>
#include <string>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/recovery/log_loader.h"
#include "storage/internal/recovery/stale_segments.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

rt::Task<Result<void>> LogLoader::remove_file(std::string name) {
  // The delay of a retired file can end while a log that was let go is loaded again.
  CO_TRY(co_await remove_if_there(disk_of(*log_), log_->path + "/" + name));
  ++log_->names_version;
  co_return Result<void>();
}

// Indexes without their log.
rt::Task<Result<void>> LogLoader::remove_orphans() {
  const auto has_log = [this](base::Offset base) {
    return std::ranges::binary_search(log_->segments, base, {}, &Segment::base_offset);
  };
  for (const base::Offset base : offset_indexes_) {
    if (!has_log(base)) CO_TRY(co_await remove_file(file_name(base, kOffsetIndexSuffix)));
  }
  for (const base::Offset base : txn_indexes_) {
    if (!has_log(base)) CO_TRY(co_await remove_file(file_name(base, kTxnIndexSuffix)));
  }
  for (const SegmentRef& segment : log_->segments) {
    segment->has_txn_index = std::ranges::count(txn_indexes_, segment->base_offset) > 0;
  }
  for (const base::Offset base : time_indexes_) {
    if (!has_log(base)) CO_TRY(co_await remove_file(file_name(base, kTimeIndexSuffix)));
  }
  co_return Result<void>();
}

rt::Task<Result<void>> LogLoader::remove_stale_segments() {
  LogState& log = *log_;
  base::Offset start = log.log_start;
  // No checkpoint has the start of the metadata log.
  if (const auto first = log.epochs.earliest(); first.has_value() && log.is_metadata) {
    start = std::max(start, std::min(first->start_offset, snapshot_end_));
  }
  const ListedLog listed{.path = log.path,
                         .segments = log.segments,
                         .start = start,
                         .end = noted_end_,
                         .ends_there = found_.end.has_value(),
                         .compacted_upto = std::max(found_.cleaned_upto.value_or(base::kNoOffset),
                                                    log.compaction.cleaning_upto())};
  const auto stale = CO_TRY(co_await find_stale_segments(log.store->loop, listed));
  for (const auto& [segment, overlaps] : stale) {
    const base::Offset base = segment->base_offset;
    // What compaction has erased must not stay. What a truncation took may be nowhere else, and so
    // may a segment that was away while the cleaner noted its neighbours.
    std::string kept;
    if (!overlaps || base >= listed.compacted_upto) kept = CO_TRY(co_await keep_segment(segment));
    LOG_WARN(log.store->loop->log(), "storage",
             "{path} is no part of its log, which is whole without it, and is {fate}. A copy by "
             "rsync without --delete leaves such files",
             log.file_path(base, kLogSuffix), kept.empty() ? "removed" : "renamed to " + kept);
    co_await remove_producer_snapshots(log, base, base + 1);
    const auto index = std::ranges::find(log.segments, segment) - log.segments.begin();
    CO_TRY(co_await remove_segment(static_cast<std::size_t>(index)));
  }
  // Once the log has grown, a segment behind its end would pass for a part of it.
  if (!stale.empty()) CO_TRY(co_await sync_directory_of(log));
  // Segments below the start were given up; the journal may have stopped caring for them.
  while (log.segments.size() > 1 && log.segments[1]->base_offset <= start) {
    CO_TRY(co_await remove_segment(0));
  }
  co_return Result<void>();
}

// Removes segments that lie behind a cut, newest first so that no gap can be left in between.
rt::Task<Result<void>> LogLoader::drop_segments_from(std::size_t index) {
  LogState& log = *log_;
  while (log.segments.size() > index) {
    torn_bytes_ += log.segments.back()->size;
    std::erase(log.producer_snapshots, log.segments.back()->base_offset);
    CO_TRY(co_await remove_if_there(
        disk_of(log), log.file_path(log.segments.back()->base_offset, kProducerSnapshotSuffix)));
    CO_TRY(co_await remove_segment(log.segments.size() - 1));
  }
  co_return Result<void>();
}

rt::Task<Result<void>> LogLoader::remove_segment(std::size_t index) {
  LogState& log = *log_;
  const SegmentRef segment = log.segments[index];
  log.store->open_files.close(*segment);
  segment->deleted = true;
  for (const std::string_view suffix : kSegmentSuffixes) {
    CO_TRY(co_await remove_if_there(disk_of(log), log.file_path(segment->base_offset, suffix)));
  }
  std::erase(log.segments, segment);
  ++log.names_version;
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
