#include "storage/internal/log/log_change.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "base/result.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "storage/encode_producers.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/forked_log.h"
#include "storage/internal/log/log_append.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/space_ahead.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/recovery/dropped_records.h"
#include "storage/internal/recovery/log_loader.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// A log that found no space waits so long before it tries again.
constexpr base::Duration kNoSpacePause = std::chrono::seconds(1);

// Refuses appends from its construction to its end.
class PastChange {
 public:
  explicit PastChange(LogState& log) : log_(&log) { log_->step(LogEvent::kTruncationBegins); }
  PastChange(const PastChange&) = delete;
  PastChange& operator=(const PastChange&) = delete;
  ~PastChange() {
    log_->step(LogEvent::kTruncationEnds);
    log_->committer->resume(*log_);
    log_->wake();
  }

 private:
  LogState* log_;
};

Result<void> check_is_here(const LogState& log) {
  if (!log.left()) return {};
  return error(ErrorCode::kKafkaStorageError, log.path + " lies in another directory now");
}

rt::Task<Result<void>> others_done(LogState& log) {
  while (log.changing_past() || log.leaving() || log.moving_start > 0) co_await log.changed.wait();
  co_return check_is_here(log);
}

void forget_segment(LogState& log, const SegmentRef& segment) {
  ASSERT(log.deferred.segment != segment);
  log.store->open_files.close(*segment);
  segment->deleted = true;
  std::erase(log.segments, segment);
  std::erase_if(log.rolled, [&](const RolledSegment& one) { return one.segment == segment; });
}

// Removes a segment's files at once: what is cut off the end must not come back.
rt::Task<Result<void>> remove_segment(LogState& log, SegmentRef segment) {
  forget_segment(log, segment);
  for (const std::string_view suffix : kSegmentSuffixes) {
    CO_TRY(co_await remove_if_there(disk_of(log), log.file_path(segment->base_offset, suffix)));
  }
  co_return Result<void>();
}

struct Cut {
  std::uint64_t position = 0;
  base::Offset end{0};     // of the batch before it
  base::Offset border{0};  // where the batch there begins, when that is below the offset
};

class FindCut final : public BatchVisitor {
 public:
  FindCut(base::Offset offset, base::Offset start)
      : offset_(offset), end_(start), next_(start), border_(offset) {}
  bool visit(const ScannedBatch& batch) override {
    next_ = batch.header.base_offset;
    if (batch.header.last_offset() >= offset_) {
      border_ = std::min(offset_, next_);
      return false;
    }
    end_ = batch.header.next_offset();
    return true;
  }
  [[nodiscard]] base::Offset end() const { return end_; }
  [[nodiscard]] base::Offset border() const { return border_; }
  // There are no records right before the batch at the cut.
  [[nodiscard]] bool skips() const { return end_ < std::min(next_, offset_); }

 private:
  base::Offset offset_;
  base::Offset end_;
  base::Offset next_;  // of the last batch that was looked at
  base::Offset border_;
};

// Where the batch that holds `offset`, or the first one behind it, begins. `checked`: after a look
// at the checksums.
rt::Task<Result<Cut>> find_cut(LogState& log, SegmentRef segment, base::Offset offset,
                               bool checked) {
  CO_TRY(co_await write_deferred(&log));
  // From a batch that surely lies before it.
  const std::uint64_t from = CO_TRY(co_await position_for(log, segment, offset - 1));
  const auto file = CO_TRY(co_await open_segment(log, segment));
  FindCut find(offset, segment->base_offset);
  const ScanEnd end = CO_TRY(co_await scan_segment(*log.store->loop, file,
                                                   {.from = from,
                                                    .upto = segment->written,
                                                    .crc_from = checked ? from : kNoCrc,
                                                    .offset_min = segment->base_offset},
                                                   find));
  if (!end.fault.empty()) co_return note_damage(log, segment, end.position, end.fault);
  if (checked && log.dense() && find.skips()) {
    co_return note_damage(log, segment, end.position, "the offset there has no place there");
  }
  co_return Cut{.position = end.position, .end = find.end(), .border = find.border()};
}

// Before anything changes: damage where the log is to be cut is taken out first.
rt::Task<Result<Cut>> check_cut(LogState& log, base::Offset offset) {
  const Cut plain{.end = offset, .border = offset};
  if (log.is_metadata) co_return plain;
  co_await log.gate.enter();
  const Gate::Pass pass(log.gate);
  const SegmentRef segment = log.segment_for(offset);
  if (!segment->exists) co_return plain;
  co_return co_await find_cut(log, segment, offset, true);
}

rt::Task<Result<void>> truncate_file(LogState& log, std::string path, std::uint64_t size,
                                     bool sync) {
  const auto file = co_await disk_of(log).open(path, rt::OpenMode::kReadWrite);
  if (!file && file.error().code == rt::IoErrorCode::kNotFound) co_return Result<void>();
  if (!file) co_return io_error("open", path, file.error());
  const auto now = co_await disk_of(log).size(*file);
  if (!now) co_return io_error("look at", path, now.error());
  if (*now > size) {
    const auto cut = co_await disk_of(log).truncate(*file, size);
    if (!cut) co_return io_error("truncate", path, cut.error());
  }
  if (!sync) co_return Result<void>();
  const auto synced = co_await disk_of(log).sync(*file);
  if (!synced) co_return sync_error(log, path, synced.error());
  co_return Result<void>();
}

// Cuts the index files behind what the index in memory has.
rt::Task<Result<void>> truncate_index_files(LogState& log, SegmentRef segment) {
  CO_TRY(co_await truncate_file(log, log.file_path(segment->base_offset, kOffsetIndexSuffix),
                                segment->offsets_saved * kOffsetEntryBytes, false));
  co_return co_await truncate_file(log, log.file_path(segment->base_offset, kTimeIndexSuffix),
                                   segment->times_saved * kTimeEntryBytes, false);
}

// Offsets, tail and readers after everything at and above `offset` is gone.
void forget_from(LogState& log, base::Offset offset) {
  log.tail_cache().drop_from(log, offset);
  log.next_to_write = log.tail().end_number();
  log.lower_end(offset);
  log.forget_positions();
  if (log.epochs.truncate_from_end(offset)) ++log.epochs_version;
}

rt::Task<Result<void>> truncate_files(LogState& log, base::Offset offset) {
  ASSERT(!log.has_deferred());
  ++log.truncations;
  if (const SegmentRef cut = log.segment_for(offset)) CO_TRY(co_await make_private(&log, cut));
  while (log.segments.back()->base_offset > offset) {
    CO_TRY(co_await remove_segment(log, log.segments.back()));
  }
  CO_TRY(co_await sync_directory_of(log));
  const SegmentRef segment = log.segments.back();
  bool behind_gap = false;
  if (segment->exists) {
    const Cut cut = CO_TRY(co_await find_cut(log, segment, offset, false));
    const std::uint64_t position = cut.position;
    behind_gap = cut.end < offset;
    // The index first: an entry must never point behind the end of the log.
    CO_TRY(co_await truncate_index(log, segment, offset, position));
    CO_TRY(co_await truncate_index_files(log, segment));
    CO_TRY(co_await truncate_file(log, log.file_path(segment->base_offset, kLogSuffix), position,
                                  true));
    segment->size = position;
    segment->written = position;
    segment->synced = position;
    segment->reserved = 0;
    segment->filled = 0;
    segment->largest_known = false;
    if (position == 0) segment->first_timestamp.reset();
    CO_TRY(co_await truncate_txn_index(log, segment, offset));
  }
  std::erase_if(log.rolled, [&](const RolledSegment& one) { return one.segment == segment; });
  forget_from(log, offset);
  // As after a crash: producers may send batches again that were not answered.
  LogLoader loader(log, {}, false);
  CO_TRY(co_await loader.reload_producers(offset));
  if (behind_gap) {
    // Compaction took the batches before: only a segment's name tells where the log goes on.
    roll_to(log, offset);
    log.active().behind_gap = !log.is_metadata;
    CO_TRY(co_await open_segment(log, log.segments.back()));
  }
  // All names, too: the log may be one that only the journal had so far, and a producer snapshot of
  // what was cut off must not come back.
  CO_TRY(co_await sync_log(log));
  CO_TRY(co_await log.holes.forget_gone(offset));
  co_return co_await log.holes.forget_losses(offset);
}

rt::Task<Result<void>> restart_files(LogState& log, base::Offset offset) {
  ++log.truncations;
  while (!log.segments.empty()) CO_TRY(co_await remove_segment(log, log.segments.back()));
  co_await remove_producer_snapshots(log, base::Offset(0), base::Offset(INT64_MAX));
  ++log.names_version;
  log.tail_cache().drop_all(log);
  log.next_to_write = log.tail().end_number();
  log.log_start = offset;
  log.restart_offsets(offset);
  log.forget_positions();
  log.epochs.clear();
  ++log.epochs_version;
  log.producer_state().clear(offset);
  roll_to(log, offset);
  if (!log.directory_exists && offset == base::Offset(0)) co_return Result<void>();
  // The first segment's name says where the log begins.
  CO_TRY(co_await open_for_append(log));
  CO_TRY(co_await open_segment(log, log.segments.back()));
  CO_TRY(co_await sync_log(log));
  CO_TRY(co_await log.holes.forget_gone(base::Offset(0)));
  co_return co_await log.holes.forget_losses(base::Offset(0));
}

// The recovery point in the checkpoint must not lie above what the log has now.
rt::Task<Result<void>> write_offsets_now(LogState& log) {
  if (log.is_metadata) co_return Result<void>();
  co_return co_await log.store->write_checkpoints(log.committer->directory());
}

// Before files shrink: what is missing below what the checkpoints say is damage to a start.
rt::Task<Result<void>> lower_checkpoints(LogState& log, base::Offset offset) {
  struct Noted {
    base::Offset& now;
    base::Offset before;
  };
  const Noted all[] = {{log.recovery_point, log.recovery_point},
                       {log.high_watermark, log.high_watermark},
                       {log.cleaned_upto, log.cleaned_upto}};
  if (log.is_metadata ||
      std::ranges::all_of(all, [&](const Noted& noted) { return noted.before <= offset; })) {
    co_return Result<void>();
  }
  for (const Noted& noted : all) noted.now = std::min(noted.before, offset);
  const auto written = co_await write_offsets_now(log);
  if (!written) {
    for (const Noted& noted : all) noted.now = noted.before;
  }
  co_return written;
}

rt::Task<> finish_maintenance(LogState& log) {
  while (!log.failed() && !log.rolled.empty()) {
    start_maintenance(log);
    if (!log.maintaining) co_return;
    co_await log.changed.wait();
  }
}

// A stop or a full disk ends the wait, not the removal.
rt::Task<> wait_to_delete(StoreState* store, base::Duration delay) {
  if (store->scope.stop_requested()) co_return;
  const std::shared_ptr<rt::StopSource> due = store->deletions_due;
  co_await rt::sleep_for(*store->loop, delay, rt::StopToken(*due));
}

rt::Task<> delete_later(StoreState& store, std::vector<std::string> paths, base::Duration delay) {
  store.awaiting_deletion.insert(paths.begin(), paths.end());
  co_await wait_to_delete(&store, delay);
  for (const std::string& path : paths) {
    const auto removed = co_await store.loop->disk().remove(path);
    store.awaiting_deletion.erase(path);
    tell_if_left(*store.loop, path, removed);
  }
}

rt::Task<> delete_tree(StoreState& store, std::string path, base::Duration delay) {
  store.awaiting_deletion.insert(path);
  co_await wait_to_delete(&store, delay);
  const auto removed = co_await store.loop->disk().remove_tree(path);
  store.awaiting_deletion.erase(path);
  tell_if_left(*store.loop, path, removed);
}

rt::Task<> delete_contents(StoreState& store, std::string path, base::Duration delay) {
  const auto files = co_await store.loop->disk().list_files(path);
  if (!files) co_return;
  std::vector<std::string> paths;
  for (const rt::FileEntry& file : *files) paths.push_back(path + "/" + file.name);
  co_await delete_later(store, std::move(paths), delay);
}

// How many of the oldest segments lie below `upto` and are finished.
std::size_t retirable(const LogState& log, base::Offset upto) {
  std::size_t count = 0;
  while (count < log.segments.size() && log.segments[count]->base_offset < upto &&
         log.is_finished(log.segments[count])) {
    ++count;
  }
  return count;
}

// Renames the segments below `upto` away, durably; their files go after file.delete.delay.ms.
rt::Task<Result<void>> retire_segments(LogState& log, base::Offset upto) {
  // The name of the first one that stays tells where the log begins, and where it ends when it has
  // no record. It is gone when another call asked for more meanwhile.
  if (const SegmentRef kept = log.segment_for(upto); kept != nullptr && !kept->exists) {
    CO_TRY(co_await cut_filled_rolled(log));
    CO_TRY(co_await open_segment(log, kept));
    CO_TRY(co_await sync_log(log));
  }
  std::vector<std::string> retired;
  // DeleteRecords and retention may be here at the same time.
  while (retirable(log, upto) > 0) {
    const SegmentRef segment = log.segments.front();
    forget_segment(log, segment);
    for (const std::string_view suffix : kSegmentSuffixes) {
      const std::string path = log.file_path(segment->base_offset, suffix);
      const std::string target = path + std::string(kDeletedSuffix);
      const auto renamed = co_await disk_of(log).rename(path, target);
      if (!renamed && renamed.error().code != rt::IoErrorCode::kNotFound) {
        co_return io_error("rename", path, renamed.error());
      }
      if (renamed) retired.push_back(target);
    }
  }
  co_await remove_producer_snapshots(log, base::Offset(0), log.segments.front()->base_offset);
  delete_files_later(log, std::move(retired));
  ++log.names_version;
  co_return co_await sync_log(log);
}

}  // namespace

void delete_files_later(LogState& log, std::vector<std::string> paths) {
  log.store->scope.spawn(delete_later(*log.store, std::move(paths), deletion_delay(log)));
}

void delete_directory_later(StoreState& store, std::string path, base::Duration delay) {
  store.scope.spawn(delete_tree(store, std::move(path), delay));
}

void empty_directory_later(StoreState& store, std::string path, base::Duration delay) {
  store.scope.spawn(delete_contents(store, std::move(path), delay));
}

base::Duration deletion_delay(const LogState& log) {
  return log.committer->space().full() ? base::Duration(0) : log.options->file_delete_delay;
}

rt::Task<> settle(LogState& log) {
  while (!log.failed() &&
         (log.phase != CommitPhase::kIdle || log.has_unwritten() || log.maintaining)) {
    co_await log.changed.wait();
  }
  const auto written = co_await write_deferred(&log);
  if (written) co_return;
  // A log that closes is gone before it could try again.
  if (log.closing()) {
    log.fail(written.error());
  } else {
    log.fail_write(written.error());
  }
}

namespace {

rt::Task<Result<void>> note(LogState& log, EntryHeader header) {
  if (log.is_metadata) co_return Result<void>();
  Journal& journal = log.committer->journal();
  header.log = log.key();
  co_return co_await rt::call(*log.store->loop, journal.loop(),
                              journal.note(header, log.topic(), log.options->file_delete_delay));
}

}  // namespace

rt::Task<Result<void>> note_in_journal(LogState& log, EntryKind kind, base::Offset offset,
                                       base::Offset segment_base) {
  co_return co_await note(log, {.kind = kind, .end_offset = offset, .segment_base = segment_base});
}

rt::Task<Result<void>> note_durable(LogState& log, base::Offset offset) {
  co_return co_await note(log, {.kind = EntryKind::kLogStart,
                                .base_offset = offset,
                                .end_offset = log.log_start,
                                .segment_base = offset});
}

namespace {

SegmentRef next_written_segment(const LogState& log) {
  if (!log.has_unwritten()) return log.segments.back();
  return log.segment_for(log.tail().at(log.next_to_write).base_offset);
}

// Yields where the batch begins that holds `offset`, and changes nothing unless that is `offset`.
rt::Task<Result<base::Offset>> truncate_at_batch(LogState* of, base::Offset offset, Keep keep) {
  LogState& log = *of;
  const PastChange change(log);
  co_await settle(log);
  if (log.failed()) co_return std::unexpected(*log.failure);
  const Cut cut = CO_TRY(co_await check_cut(log, offset));
  if (cut.border < offset) co_return cut.border;
  CO_TRY(co_await keep_dropped(&log, {log.segment_for(offset), cut.position, offset}, keep));
  // What is cut off because of damage is fetched again, perhaps from a leader that has compacted
  // less. The older records that it has replaced here stay missing.
  const base::Offset compacted = std::max(log.cleaned_upto, log.compaction.cleaning_upto());
  const bool stays_compacted = !log.holes.losses().empty() && compacted > offset;
  if (stays_compacted) {
    CO_TRY(co_await log.compaction.note_compacting(compacted));
    CO_TRY(co_await sync_directory_of(log));
  }
  // When `offset` lies in a gap, a crash may leave the log ending before that gap.
  const base::Offset watermark = std::min(log.high_watermark, offset);
  CO_TRY(co_await note_in_journal(log, EntryKind::kTruncate, cut.end));
  CO_TRY(co_await lower_checkpoints(log, cut.end));
  co_await log.gate.close();
  auto done = co_await truncate_files(log, offset);
  log.gate.reopen();
  if (stays_compacted) log.compaction.stays_compacted(compacted);
  if (done && has_gap_to_note(log)) done = co_await note_gaps(&log);
  log.high_watermark = std::max(log.high_watermark, watermark);
  if (!done) {
    log.fail(done.error());
    co_return std::unexpected(done.error());
  }
  if (log.is_metadata) log.store->loop->mark("metadata log truncated");
  co_return offset;
}

}  // namespace

bool has_gap_to_note(const LogState& log) {
  return log.compaction.has_unsaved() || log.compaction.has_unnoted_gaps() ||
         next_written_segment(log)->behind_gap;
}

rt::Task<Result<void>> note_gaps(LogState* log) {
  CO_TRY(co_await log->compaction.save_all_unsaved());
  if (!has_gap_to_note(*log)) co_return Result<void>();
  const SegmentRef segment = next_written_segment(*log);
  if (segment->behind_gap) {
    CO_TRY(co_await open_segment(*log, segment));
    CO_TRY(co_await sync_log(*log));
    log->written_end = std::max(log->written_end, segment->base_offset);
    log->recovery_point = std::max(log->recovery_point, segment->base_offset);
  }
  CO_TRY(co_await write_offsets_now(*log));
  // Else the replay of an earlier truncation would lower the recovery point again.
  if (segment->behind_gap) CO_TRY(co_await note_durable(*log, segment->base_offset));
  segment->behind_gap = false;
  log->compaction.gaps_noted();
  log->store->loop->mark("gap noted");
  co_return Result<void>();
}

rt::Task<Result<bool>> truncate(LogState& log, base::Offset offset, Keep keep) {
  // First, since they move the start and the end that decide what is to be done.
  if (offset < log.end) CO_TRY(co_await others_done(log));
  if (offset >= log.end) {
    if (log.epochs.truncate_from_end(offset)) {
      ++log.epochs_version;
      log.end_doubted = true;
    }
    co_return false;
  }
  // The snapshot at the first segment has the producers of the remote part.
  const bool keeps_first = has_remote_part(log) && log.segment_for(offset) != nullptr;
  if (log.segments.empty() || offset < log.log_start ||
      (offset <= log.segments.front()->base_offset && !keeps_first)) {
    // Nothing that anybody may read is left; the log start comes down with the end. Below its
    // local start a tiered log does not know its producers, and has to begin from the store.
    const base::Offset start = has_remote_part(log) ? std::min(offset, first_offset(log)) : offset;
    CO_TRY(co_await restart_empty(&log, start, keep));
    co_return true;
  }
  const base::Offset border = CO_TRY(co_await truncate_at_batch(&log, offset, keep));
  // Else the records of the batch that lie before `offset` would be a gap that nobody fills.
  if (border < offset) co_return co_await truncate(log, border, keep);
  co_return true;
}

namespace {

rt::Task<Result<void>> cut_to(LogState& log, base::Offset offset) {
  CO_TRY(co_await lower_checkpoints(log, offset));
  // There may have been no space to make them.
  CO_TRY(co_await open_for_append(log));
  CO_TRY(co_await open_segment(log, log.segment_for(offset)));
  co_return co_await truncate_files(log, offset);
}

// Whoever appended what goes here was told that it failed. Can be repeated, wherever it ended.
rt::Task<Result<void>> take_back(LogState& log) {
  CO_TRY(co_await others_done(log));
  const PastChange change(log);
  // Its entry may be on the way to the journal, and with the note behind it no replay brings back
  // what the journal has and the segment lacks: the offsets are given again.
  while (log.phase == CommitPhase::kBusy) co_await log.changed.wait();
  if (log.segments.empty()) co_return Result<void>();
  CO_TRY(co_await write_deferred(&log));
  const base::Offset offset = log.durable_end;
  CO_TRY(co_await note_in_journal(log, EntryKind::kTruncate, offset));
  co_await log.gate.close();
  const auto cut = co_await cut_to(log, offset);
  log.gate.reopen();
  co_return cut;
}

rt::Task<> go_on_with_space(LogState& log) {
  const UseOfLog use(log);
  while (co_await rt::sleep_for(*log.store->loop, kNoSpacePause, log.store->scope.token())) {
    const auto taken_back = co_await take_back(log);
    if (!taken_back) log.fail_write(taken_back.error());
    if (!log.failure_passes) co_return;  // A sync has failed.
    if (taken_back) {
      log.failure.reset();
      log.failure_passes = false;
      LOG_INFO(log.store->loop->log(), "storage", "{path} accepts records again", log.path);
      log.store->loop->mark("log went on with space");
      start_maintenance(log);
      co_return;
    }
    if (log.closing()) co_return;
  }
}

}  // namespace

void take_back_later(LogState& log) { log.store->scope.spawn(go_on_with_space(log)); }

rt::Task<Result<void>> restart_at(LogState& log, base::Offset offset) {
  CO_TRY(co_await others_done(log));
  const PastChange change(log);
  co_await settle(log);
  if (log.failed()) co_return std::unexpected(*log.failure);
  CO_TRY(co_await note_in_journal(log, EntryKind::kRestart, offset));
  CO_TRY(co_await lower_checkpoints(log, std::min(offset, log.log_start)));
  co_await log.gate.close();
  const auto done = co_await restart_files(log, offset);
  log.gate.reopen();
  if (!done) {
    log.fail(done.error());
    co_return std::unexpected(done.error());
  }
  if (log.is_metadata) log.store->loop->mark("metadata log truncated");
  co_return co_await write_offsets_now(log);
}

rt::Task<Result<void>> keep_all(LogState* log, Keep keep) {
  if (keep == Keep::kNothing) co_return Result<void>();
  CO_TRY(co_await others_done(*log));
  const PastChange change(*log);
  co_await settle(*log);
  if (log->failed()) co_return std::unexpected(*log->failure);
  co_return co_await keep_dropped(log, {}, keep);
}

rt::Task<Result<void>> keep_below(LogState* log, base::Offset offset) {
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  CO_TRY(check_is_here(*log));
  if (log->failed()) co_return std::unexpected(*log->failure);
  if (offset <= log->log_start) co_return Result<void>();
  const auto replacements = log->replacements;
  const SegmentRef last = log->segment_for(offset - 1);
  Cut cut;
  if (last->exists) cut = CO_TRY(co_await find_cut(*log, last, offset, false));
  CO_TRY(co_await keep_head(log, {.cut = last, .position = cut.position, .upto = cut.border}));
  if (log->replacing || replacements != log->replacements) {
    co_return error(ErrorCode::kKafkaStorageError, log->path + " is being compacted or repaired");
  }
  co_return Result<void>();
}

rt::Task<Result<void>> restart_empty(LogState* log, base::Offset offset, Keep keep) {
  CO_TRY(co_await keep_all(log, keep));
  if (!log->options->tiered) co_return co_await restart_at(*log, offset);
  CO_TRY(co_await change_tier_note(log, {.standing = Standing::kPartial}));
  CO_TRY(co_await restart_at(*log, offset));
  co_return co_await change_tier_note(log, {.start = offset, .standing = Standing::kBehind});
}

rt::Task<Result<void>> raise_remote_start(LogState* log, base::Offset offset) {
  if (!log->options->tiered || offset <= first_offset(*log)) co_return Result<void>();
  const UseOfLog use(*log);
  CO_TRY(co_await change_tier_note(log, {.start_at_least = offset}));
  if (log->prepared && log->epochs.truncate_from_start(first_offset(*log))) ++log->epochs_version;
  if (log->listener != nullptr) log->listener->log_start_moved(*log->log, first_offset(*log));
  co_return Result<void>();
}

namespace {

// While it lives the log start is about to move, or the segments below it are being taken.
class StartMove {
 public:
  explicit StartMove(LogState& log) : log_(log) { ++log_.moving_start; }
  ~StartMove() {
    if (--log_.moving_start == 0) log_.coming_start = base::Offset(0);
    log_.changed.notify_all();
  }
  StartMove(const StartMove&) = delete;
  StartMove& operator=(const StartMove&) = delete;

 private:
  LogState& log_;
};

// Before anybody sees the new start: a reader who is told that its offset is gone begins again at
// the start, and would read everything twice if a crash brought the old one back. `first_base`:
// where the first segment that stays begins.
rt::Task<Result<void>> record_start(LogState& log, base::Offset offset, base::Offset first_base,
                                    Remover who) {
  const bool noted = !base::planted(base::PlantedBug::kDeletionForgotten);
  if (noted) CO_TRY(co_await note_in_journal(log, EntryKind::kLogStart, offset, first_base));
  // Names may become durable in any order: of several segments one in the middle may be missing
  // after a power loss.
  const bool several = log.segments.size() > 1 && log.segments[1]->base_offset < first_base;
  // Retention mostly takes one segment, and of each log in turn: to write the checkpoint of all
  // logs each time would cost the square of their number. It relies on the files' names.
  const bool names_tell =
      (who == Remover::kRetention || who == Remover::kOffload) && offset <= first_base;
  if (!several && (names_tell || !noted)) co_return Result<void>();
  log.coming_start = std::max(log.coming_start, offset);
  co_return co_await write_offsets_now(log);
}

}  // namespace

rt::Task<Result<std::size_t>> remove_below(LogState* log, base::Offset offset, Removal removal) {
  const RemovalPass pass = CO_TRY(log->log->begin_removal(removal));
  CO_TRY(co_await raise_remote_start(log, offset));
  // A tier note with the new start cannot be taken back, so the disk has to follow it.
  if (log->options->tiered && log->tier->note.start != kNoRemoteStart &&
      log->tier->note.start >= offset) {
    removal.who = Remover::kFollower;
  }
  co_return co_await move_log_start(*log, offset, removal);
}

rt::Task<Result<std::size_t>> move_log_start(LogState& log, base::Offset offset, Removal removal) {
  while ((log.leaving() || log.changing_past()) && !log.failed()) co_await log.changed.wait();
  CO_TRY(check_is_here(log));
  if (offset <= log.log_start) {
    // Somebody else has moved it there, perhaps not durably yet.
    while (log.moving_start > 0 && !log.failed()) co_await log.changed.wait();
    if (log.failed()) co_return std::unexpected(*log.failure);
    // Records whose files were missing here are given up now.
    if (log.epochs.truncate_from_start(std::min(offset, first_offset(log)))) {
      ++log.epochs_version;
      if (log.listener != nullptr) log.listener->log_start_moved(*log.log, first_offset(log));
    }
    co_return std::size_t{0};
  }
  if (offset > log.durable_end) {
    co_return error(ErrorCode::kOffsetOutOfRange, "offset " + std::to_string(offset.value()) +
                                                      " of " + log.path + " is not durable yet");
  }
  const StartMove moving(log);
  // What the journal is told of segments must not change on the way.
  while (log.replacing && !log.failed()) co_await log.changed.wait();
  if (offset == log.end && !log.segments.empty() && log.active().size > 0) {
    roll_to(log, log.end);
  }
  // The journal drops what it has of older segments with the note, and with it what their batches
  // say of producers: that has to be on the disk before. Nor can files be renamed away that are
  // still being finished.
  co_await finish_maintenance(log);
  if (log.failed()) co_return std::unexpected(*log.failure);
  const RemovalPass allowed = CO_TRY(log.log->begin_removal(removal));
  const SegmentRef first_kept = log.segment_for(offset);
  const base::Offset first_base = first_kept == nullptr ? base::Offset(0) : first_kept->base_offset;
  CO_TRY(co_await record_start(log, offset, first_base, removal.who));
  log.log_start = std::max(log.log_start, offset);
  log.high_watermark = std::max(log.high_watermark, log.log_start);
  if (log.epochs.truncate_from_start(first_offset(log))) ++log.epochs_version;
  log.producer_state().advance_log_start(log.log_start);
  if (log.listener != nullptr) log.listener->log_start_moved(*log.log, first_offset(log));
  co_await log.gate.enter();
  const Gate::Pass pass(log.gate);
  const std::size_t count = retirable(log, first_base);
  if (count == 0) co_return std::size_t{0};
  const auto retired = co_await retire_segments(log, first_base);
  if (!retired) {
    log.fail_write(retired.error());
    co_return std::unexpected(retired.error());
  }
  co_return count;
}

// The epochs stay, as at a start: they tell followers that nobody has given these records up.
rt::Task<> start_behind_removed(LogState* log) {
  if (!log->prepared || log->is_metadata || log->failed() || log->segments.size() < 2) co_return;
  if (!log->is_open() || !may_replace(*log)) co_return;
  const UseOfLog use(*log);
  const StartMove moving(*log);
  base::Offset start = log->log_start;
  const std::vector<SegmentRef> segments = log->segments;
  for (const SegmentRef& segment : segments) {
    if (!segment->exists || !log->is_finished(segment)) break;
    const auto info = co_await disk_of(*log).info(log->file_path(segment->base_offset, kLogSuffix));
    if (info || info.error().code != rt::IoErrorCode::kNotFound || segment->deleted) break;
    start = log->segment_after(segment)->base_offset;
  }
  const base::Offset from = log->log_start;
  if (start <= from || start > log->durable_end) co_return;
  // After an error the next reader comes here again.
  if (!co_await write_loss(&disk_of(*log), log->path, from)) co_return;
  LOG_ERROR(log->store->loop->log(), "storage",
            "somebody has removed the segments of {path} from offset {log_start} to {last_offset}. "
            "The rest is served",
            log->path, from, start - 1);
  log->store->stats.lost_offsets += static_cast<std::uint64_t>(start - from);
  log->holes.add_written_loss(from);
  log->log_start = std::max(log->log_start, start);
  log->high_watermark = std::max(log->high_watermark, start);
  log->producer_state().advance_log_start(log->log_start);
  if (log->listener != nullptr) {
    log->listener->records_lost(*log->log);
    log->listener->log_start_moved(*log->log, first_offset(*log));
  }
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  const auto retired = co_await retire_segments(*log, start);
  if (!retired) log->fail_write(retired.error());
}

rt::Task<Result<void>> close_files(LogState& log) {
  if (log.failed()) co_return std::unexpected(*log.failure);
  if (!log.prepared || log.segments.empty() || !log.directory_exists) co_return Result<void>();
  ASSERT(!log.has_deferred());
  CO_TRY(co_await settle_end(log));
  CO_TRY(co_await finish_rolled(log));
  const SegmentRef active = log.segments.back();
  if (!active->exists) {
    CO_TRY(co_await open_segment(log, active));  // Rolled, and nothing came.
  }
  CO_TRY(co_await give_space_back(log, active));
  std::vector<rt::FileRef> to_sync;
  if (active->index_dirty) CO_TRY(co_await finish_index(log, active, to_sync));
  // One of a checkpoint may be there, not synced.
  if (log.unsynced_snapshot == log.end ||
      !std::ranges::binary_search(log.producer_snapshots, log.end)) {
    CO_TRY(co_await write_producer_snapshot(
        log, log.end, encode_producers(log.producer_state(), *log.store->loop), to_sync));
  }
  co_await remove_checkpoint_snapshots(log, log.end);
  // In whatever order it becomes durable: until the directory has its marker, the next start trusts
  // none of it.
  co_return co_await sync_log(log, std::move(to_sync));
}

}  // namespace moldau::storage::internal
