#include "storage/internal/cleaner/log_cleaner.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "rt/call.h"
#include "rt/random.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/cleaner/segment_swap.h"
#include "storage/internal/cleaner/tombstone_search.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/pace.h"
#include "storage/internal/recovery/stale_segments.h"
#include "storage/internal/store_state.h"
#include "storage/tombstone_judge.h"

namespace moldau::storage::internal {

namespace {

// The budget learns of deleted files when the node looks at its disk, at least every 5 seconds.
constexpr base::Duration kFreedSpacePatience = std::chrono::seconds(6);
constexpr base::Duration kFreedSpaceLookEvery = std::chrono::milliseconds(100);
// After one piece of an erasure.
constexpr base::Duration kRestMax = std::chrono::milliseconds(20);
// A tombstone that its judge has kept causes no run for at least so long.
constexpr base::Milliseconds64 kSparedMin = std::chrono::seconds(30);
// Written bytes that are sent on their way to the disk, so that the sync at the end is short.
constexpr std::uint64_t kWrittenBackBytes = std::uint64_t{1} << 20;
// Positions in an index have 31 bits.
constexpr std::uint64_t kCleanedSegmentBytesMax = std::numeric_limits<std::int32_t>::max();

// Those of whose last batches one may lie below `upto`: a log can have very many producers.
std::vector<LastOfProducer> last_of_producers(const logstate::ProducerState& state,
                                              base::Offset upto) {
  const auto lies_below = [upto](const auto& producer) {
    return producer.second.batch_count() == 0 || producer.second.batch(0).last_offset < upto;
  };
  std::vector<LastOfProducer> producers;
  producers.reserve(static_cast<std::size_t>(std::ranges::count_if(state.producers(), lies_below)));
  for (const auto& producer : state.producers()) {
    if (!lies_below(producer)) continue;
    LastOfProducer last{.producer_id = producer.first, .epoch = producer.second.epoch};
    if (const auto* batch = producer.second.last_batch()) {
      last.data_offset = batch->last_offset;
      last.from = producer.second.batch(0).last_offset;
    }
    producers.push_back(last);
  }
  return producers;
}

// A segment that has had no append has no file. After a crash the compacted one before it would
// be the active one.
rt::Task<Result<void>> sync_with_segment_at(LogState* log, base::Offset base) {
  if (const SegmentRef next = log->segment_for(base); next != nullptr && !next->exists) {
    CO_TRY(co_await open_segment(*log, next));
  }
  co_return co_await sync_log(*log);
}

// Only a copy of the directory needs the note, so a run does not fail for it.
rt::Task<Result<void>> note_segment_ends(LogState* log, base::Offset upto) {
  const std::uint64_t truncations = log->truncations;
  const auto files = co_await disk_of(*log).list_files(log->path);
  if (!files) co_return io_error("list", log->path, files.error());
  if (log->changing_past() || log->truncations != truncations) co_return Result<void>();
  std::string note;
  for (const rt::FileEntry& file : *files) {
    const auto base = offset_of_file(file.name, kLogSuffix);
    if (!base || *base >= upto) continue;
    const auto next = std::ranges::upper_bound(log->segments, *base, {}, &Segment::base_offset);
    if (next == log->segments.begin() || next == log->segments.end()) continue;
    note += line_of_end(*base, (*next)->base_offset, file.info.size, file.info.modified);
  }
  const std::string path = log->path + "/" + std::string(kEndsNoteName);
  const auto written =
      co_await rt::replace_file(disk_of(*log), path, base::SharedBytes::copy_of(note));
  if (!written) co_return io_error("write", path, written.error());
  co_return Result<void>();
}

}  // namespace

LogCleaner::LogCleaner(LogState& log, CleanerShare share, DirtyRange range)
    : log_(&log),
      share_(share),
      range_(std::move(range)),
      began_(log.store->loop->now()),
      compaction_(std::make_shared<Compaction>(rules())) {}

CompactionRules LogCleaner::rules() const {
  const rt::TimeBounds time = log_->store->loop->time_bounds();
  const base::Offset keys_end = std::min(range_.upto, range_.untouched_from);
  return {.first_dirty = range_.from,
          .untouched_from = range_.untouched_from,
          // No more keys than offsets.
          .keys_max = std::clamp(static_cast<std::size_t>(keys_end - range_.from), std::size_t{1},
                                 share_.keys_max),
          .secret = rt::random_key(*log_->store->loop),
          .now = purge_time(*log_),
          .delete_horizon = later_by(time.stamp, log_->options->delete_retention.count()),
          .tombstones_kept_from = log_->options->tombstones_kept_from,
          .high_watermark = log_->high_watermark,
          .emptied_below =
              range_.hurried ? std::min(log_->hurried.start, log_->log_start) : base::Offset(0),
          .producers = last_of_producers(log_->producer_state(), range_.upto)};
}

void LogCleaner::count_read(std::size_t bytes) {
  const std::uint64_t expected = std::min<std::uint64_t>(left_, bytes);
  left_ -= expected;
  log_->store->stats.cleaner_left_bytes -= expected;
  log_->store->stats.cleaner_read_bytes += bytes;
}

rt::Task<Result<bool>> LogCleaner::run() {
  // What is dirty is read twice.
  left_ = range_.clean_bytes + 2 * range_.dirty_bytes;
  log_->store->stats.cleaner_left_bytes += left_;
  const std::size_t map_bytes = compaction_->map_bytes();
  log_->store->stats.cleaner_map_bytes += map_bytes;
  const auto replacements = log_->replacements;
  auto outcome = co_await clean();
  if (log_->replacements != replacements && !log_->failed()) {
    const auto noted = co_await note_segment_ends(log_, range_.upto);
    if (!noted) log_->outage().report(noted.error());
  }
  if (!outcome && compaction_->unlisted_abort()) outcome = co_await mend_txn_index(outcome.error());
  log_->store->stats.cleaner_left_bytes -= left_;
  // The map may be large: giving its memory back takes time.
  co_await rt::run_work(*log_->store->loop, [compaction = std::move(compaction_)]() mutable {
    compaction.reset();
    return true;
  });
  log_->store->stats.cleaner_map_bytes -= map_bytes;
  // What vanishes while it is read is no fault.
  if (!outcome && (gives_up() || (reading_ != nullptr && reading_->deleted))) co_return false;
  co_return outcome;
}

rt::Task<Result<bool>> LogCleaner::clean() {
  // Nothing is read in vain.
  CO_TRY(check_space(range_.segments.front()->size));
  const std::uint64_t past_changes = log_->past_changes;
  CO_TRY(co_await settle_old_segments());
  CO_TRY(co_await find_keys());
  if (gives_up()) co_return false;
  compaction_->begin_second_pass();
  CO_TRY(co_await log_->compaction.note_compacting(compaction_->end()));
  // If the policy changes before a first compaction ends, readers must not take its gaps for
  // damage.
  log_->has_gaps = true;
  for (const std::vector<SegmentRef>& group : groups()) {
    if (!CO_TRY(co_await clean_group(group))) co_return false;
  }
  log_->cleaned_upto = compaction_->end();
  if (HurriedCompaction& hurried = log_->hurried; range_.hurried) {
    hurried.emptied_below = {compaction_->emptied_below(), past_changes};
    if (is_clean(*log_, hurried.start, hurried.upto))
      hurried.start = hurried.upto = base::Offset(0);
  }
  if (log_->listener != nullptr) log_->listener->log_cleaned(*log_->log);
  co_return true;
}

// False: the next run finds the transaction.
rt::Task<Result<bool>> LogCleaner::mend_txn_index(Error cause) {
  co_await log_->gate.enter();
  const Gate::Pass pass(log_->gate);
  if (gives_up() || reading_->deleted) co_return false;
  const auto txns = CO_TRY(co_await rebuild_txn_index(*log_, reading_));
  const base::Offset marker = *compaction_->unlisted_abort();
  if (!std::ranges::binary_search(txns, marker, {}, &logstate::AbortedTxn::last_offset)) {
    co_return std::unexpected(std::move(cause));
  }
  LOG_WARN(log_->store->loop->log(), "storage", "{path}: {error}; it is written anew", log_->path,
           cause.message);
  co_return false;
}

bool LogCleaner::gives_up() const {
  return log_->failed() || log_->closing() || log_->changing_past() || log_->move != nullptr ||
         range_.truncations != log_->truncations || !log_->options->cleanup_compact ||
         log_->options->compaction_suspended || log_->committer->space().full() ||
         !may_remove({.who = Remover::kCompaction, .spared_age = range_.protected_age},
                     log_->log->removal_facts()) ||
         log_->store->cleaning.stop_requested();
}

// An erasure rewrites a whole topic at a time of somebody's choice, so it leaves the disk to the
// writers for as long as it has used it.
rt::Task<> LogCleaner::pace(std::size_t bytes) {
  rt::Loop& loop = *log_->store->loop;
  const base::Instant paused = loop.now();
  if (range_.hurried) rest_ += std::min(paused - resumed_, kRestMax);
  if (rest_.count() > 0) co_await rt::sleep_for(loop, rest_);
  rest_ -= loop.now() - paused;
  co_await internal::pace(loop, *share_.bytes_per_second, bytes,
                          rt::StopToken(log_->store->cleaning), [this] { return gives_up(); });
  resumed_ = loop.now();
}

// The new segment may become as large as the old ones, which stay for a while: appends must not be
// refused for it.
Result<void> LogCleaner::check_space(std::uint64_t bytes) const {
  const SpaceBudget& space = log_->committer->space();
  if (space.has(bytes, SpaceUse::kOptional)) return {};
  return space.refusal(log_->committer->directory().path());
}

// The segments that this run has replaced may hold the space. The next run would begin with the
// same ones, and get no further.
rt::Task<> LogCleaner::await_space(std::uint64_t bytes) {
  rt::Loop& loop = *log_->store->loop;
  const base::Instant end = loop.now() + kFreedSpacePatience;
  while (!check_space(bytes) && !gives_up() && loop.now() < end) {
    log_->store->hurry_deletions();
    co_await rt::sleep_for(loop, kFreedSpaceLookEvery);
  }
}

// A recovery takes a gap between segments for lost records unless it lies below the recovery point;
// and a replay of the journal would write to the old segments' places.
rt::Task<Result<void>> LogCleaner::settle_old_segments() {
  if (gives_up()) co_return Result<void>();
  co_await log_->gate.enter();
  const auto synced = co_await sync_with_segment_at(log_, range_.upto);
  log_->gate.leave();
  if (!synced) log_->fail_write(synced.error());
  CO_TRY(synced);
  StoreState& store = *log_->store;
  CO_TRY(co_await rt::call(*store.loop, store.checkpoints->loop(),
                           store.checkpoints->write_recovery_point(log_->committer->directory(),
                                                                   log_->partition, range_.upto)));
  // Of a log that was truncated meanwhile the journal may have newer records of these offsets.
  if (gives_up()) co_return Result<void>();
  co_return co_await note_durable(*log_, range_.upto);
}

// --- Keys ---------------------------------------------------------------------------------------

rt::Task<Result<void>> LogCleaner::add_aborted(base::Offset from, base::Offset upto) {
  compaction_->add_aborted(CO_TRY(co_await aborted_txns(*log_, from, upto)));
  co_return Result<void>();
}

rt::Task<Result<void>> LogCleaner::find_keys() {
  rt::Loop& loop = *log_->store->loop;
  compaction_->reach(range_.from);  // An erasure may have a log compacted that has no dirty part.
  if (range_.untouched_from <= range_.from) co_return Result<void>();
  CO_TRY(co_await add_aborted(range_.from, range_.upto));
  for (std::size_t i = 0; i < range_.segments.size() && !gives_up(); ++i) {
    const base::Offset end =
        i + 1 < range_.segments.size() ? range_.segments[i + 1]->base_offset : range_.upto;
    if (end <= range_.from) continue;
    reading_ = range_.segments[i];
    const std::uint64_t from = reading_->base_offset < range_.from
                                   ? CO_TRY(co_await position_for(*log_, reading_, range_.from))
                                   : 0;
    const rt::FileRef file = CO_TRY(co_await open_segment(*log_, reading_));
    BatchChunks chunks(loop, file, from, reading_->size, share_.chunk_bytes);
    while (!gives_up()) {
      const base::SharedBytes bytes = CO_TRY(co_await next_chunk(chunks));
      if (bytes.empty()) break;
      const auto more = co_await rt::run_work(
          loop, [compaction = compaction_, bytes] { return compaction->add_keys(bytes); });
      count_read(bytes.size());
      if (!more) co_return damaged(more.error(), chunks.position());
      if (!*more) co_return Result<void>();
      co_await pace(bytes.size());
    }
    compaction_->reach(end);
  }
  co_return Result<void>();
}

rt::Task<Result<base::SharedBytes>> LogCleaner::next_chunk(BatchChunks& chunks) {
  auto bytes = co_await chunks.next();
  if (bytes || bytes.error().code != ErrorCode::kCorruptMessage) co_return std::move(bytes);
  co_return damaged(bytes.error(), chunks.position() + 1);
}

std::unexpected<Error> LogCleaner::damaged(const Error& cause, std::uint64_t before) const {
  // Of a segment that was whole before this run something else is the matter.
  if (!reading_->found_whole || *reading_->found_whole >= began_) log_->damaged = reading_;
  return error(cause.code, "log file " + log_->file_path(reading_->base_offset, kLogSuffix) +
                               " is damaged before byte " + std::to_string(before) + ": " +
                               cause.message);
}

// --- New segments -------------------------------------------------------------------------------

// Segments that fit into one by their size now, by their offsets, and by the index that so many
// bytes may need.
std::vector<std::vector<SegmentRef>> LogCleaner::groups() const {
  const auto bytes_max = static_cast<std::uint64_t>(log_->options->segment_bytes);
  const auto interval = std::max<std::uint64_t>(
      static_cast<std::uint64_t>(log_->options->index_interval_bytes), record::kBatchHeaderBytes);
  const std::uint64_t indexed_bytes_max =
      static_cast<std::uint64_t>(log_->options->segment_index_bytes) / kTimeEntryBytes * interval;
  std::vector<std::vector<SegmentRef>> groups;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < range_.segments.size(); ++i) {
    const SegmentRef& segment = range_.segments[i];
    if (segment->base_offset >= compaction_->end()) break;
    const base::Offset end =
        i + 1 < range_.segments.size() ? range_.segments[i + 1]->base_offset : range_.upto;
    const std::uint64_t together = bytes + segment->size;
    const bool fits = !groups.empty() && together <= std::min(bytes_max, indexed_bytes_max) &&
                      end - groups.back().front()->base_offset <= INT32_MAX;
    if (!fits) groups.emplace_back();
    groups.back().push_back(segment);
    bytes = fits ? together : segment->size;
  }
  return groups;
}

rt::Task<Result<bool>> LogCleaner::clean_group(std::vector<SegmentRef> group) {
  const base::Offset base = group.front()->base_offset;
  std::uint64_t bytes = 0;
  for (const SegmentRef& segment : group) bytes += segment->size;
  co_await await_space(bytes);
  CO_TRY(check_space(bytes));
  const std::string path = log_->file_path(base, kLogSuffix) + std::string(kCleanedSuffix);
  const auto file = co_await disk_of(*log_).open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return io_error("create", path, file.error());
  Output output{.segment = std::make_shared<Segment>(base), .file = *file};
  compaction_->purge_below(purge_limit(*log_, range_.from));
  Result<void> written;
  for (std::size_t i = 0; i < group.size() && written && !gives_up(); ++i) {
    written = co_await clean_segment(group[i], output);
  }
  if (written && !gives_up()) written = co_await finish(group, output);
  if (const auto purged = compaction_->take_purged(); purged && written && !gives_up()) {
    log_->compaction.raise_purge_mark(*purged);
    written = co_await log_->compaction.save();
  }
  if (!written || gives_up()) {
    co_await discard_cleaned(*log_, base);
    if (!written) co_return std::unexpected(written.error());
    co_return false;
  }
  log_->store->open_files.add(*output.segment, output.file, log_->outage());
  const Segment* above = log_->segment_after(group.back());
  const base::Offset end = above == nullptr ? range_.upto : above->base_offset;
  const auto replaced = co_await replace_segments(
      *log_, std::move(group), output.segment, range_.truncations,
      Removal{.who = Remover::kCompaction, .spared_age = range_.protected_age});
  // Its file was opened under another name.
  log_->store->open_files.close(*output.segment);
  if (!replaced.value_or(false)) co_return replaced;
  // Who needs it loads it, and is counted.
  output.segment->unload_index();
  if (range_.truncations == log_->truncations) {
    log_->tombstones.compacted(base, end, compaction_->take_kept());
  }
  co_return true;
}

// Damage is left to the pass that follows, which reports it.
rt::Task<> LogCleaner::spare_needed_tombstones(base::SharedBytes batches) {
  rt::Loop& loop = *log_->store->loop;
  TombstoneJudge* judge = log_->options->tombstone_judge;
  if (judge == nullptr) co_return;
  auto expired = co_await rt::run_work(
      loop, [compaction = compaction_, batches] { return compaction->expired_in(batches); });
  if (!expired || expired->offsets.empty()) co_return;
  std::vector<bool> needed(expired->offsets.size(), true);
  if (!judge_failed_) {
    auto verdict = co_await judge->needed(log_->partition, std::move(expired->keys));
    if (verdict) {
      needed = std::move(*verdict);
    } else {
      judge_failed_ = true;
      LOG_WARN(loop.log(), "storage", "{path} keeps its tombstones until a later run: {error}",
               log_->path, verdict.error().message);
    }
  }
  ASSERT(needed.size() == expired->offsets.size());
  std::vector<base::Offset> spared;
  for (std::size_t i = 0; i < needed.size(); ++i) {
    if (needed[i]) spared.push_back(expired->offsets[i]);
  }
  const base::Milliseconds64 pause = judge_failed_ ? rewrite_pause(*log_) : tombstone_wait(*log_);
  compaction_->spare(std::move(spared), loop.wall_now() + std::max(pause, kSparedMin).count());
}

rt::Task<Result<void>> LogCleaner::clean_segment(SegmentRef segment, Output& output) {
  rt::Loop& loop = *log_->store->loop;
  reading_ = segment;
  const Segment* above = log_->segment_after(segment);
  const base::Offset end = above == nullptr ? range_.upto : above->base_offset;
  CO_TRY(co_await add_aborted(segment->base_offset, end));
  const rt::FileRef file = CO_TRY(co_await open_segment(*log_, segment));
  BatchChunks chunks(loop, file, 0, segment->size, share_.chunk_bytes);
  while (!gives_up()) {
    const base::SharedBytes bytes = CO_TRY(co_await next_chunk(chunks));
    if (bytes.empty()) break;
    co_await spare_needed_tombstones(bytes);
    auto cleaned = co_await rt::run_work(
        loop, [compaction = compaction_, bytes] { return compaction->clean(bytes); });
    if (!cleaned) co_return damaged(cleaned.error(), chunks.position());
    count_read(bytes.size());
    const std::size_t moved = bytes.size() + cleaned->bytes.size();
    CO_TRY(co_await write(std::move(*cleaned), output));
    co_await pace(moved);
  }
  const auto txns = compaction_->take_txn_index();
  output.txns.insert(output.txns.end(), txns.begin(), txns.end());
  co_return Result<void>();
}

rt::Task<Result<void>> LogCleaner::write(CleanedBatches cleaned, Output& output) {
  Segment& segment = *output.segment;
  if (cleaned.bytes.empty()) co_return Result<void>();
  if (segment.size + cleaned.bytes.size() > kCleanedSegmentBytesMax) {
    co_return error(ErrorCode::kRecordListTooLarge,
                    log_->path +
                        " cannot be compacted: a segment grew beyond 2 GiB on the way; "
                        "choose a smaller segment.bytes");
  }
  SpaceBudget& space = log_->committer->space();
  if (!space.take(cleaned.bytes.size(), SpaceUse::kOptional)) {
    co_return space.refusal(log_->committer->directory().path());
  }
  const auto written =
      co_await disk_of(*log_).write_at(output.file, segment.size, cleaned.bytes.span());
  space.settle(cleaned.bytes.size());
  if (!written) co_return io_error("write", output.file->path(), written.error());
  for (const record::BatchHeader& header : cleaned.headers) {
    if (segment.size == 0) segment.first_timestamp = header.max_timestamp;
    // It may be the segment's last, whose offsets only the index confirms (stale_segments.cc).
    const bool last = &header == &cleaned.headers.back();
    segment.index.add({.last_offset = header.last_offset(),
                       .max_timestamp = header.max_timestamp,
                       .position = segment.size,
                       .size = header.size()},
                      last ? 0 : static_cast<std::uint64_t>(log_->options->index_interval_bytes));
    segment.size += header.size();
  }
  log_->store->stats.cleaner_written_bytes += cleaned.bytes.size();
  if (segment.size - output.written_back >= kWrittenBackBytes) {
    co_await disk_of(*log_).forget(output.file, output.written_back,
                                   segment.size - output.written_back);
    output.written_back = segment.size;
  }
  co_return Result<void>();
}

rt::Task<Result<void>> LogCleaner::finish(const std::vector<SegmentRef>& group, Output& output) {
  output.segment->created = group.back()->created;
  output.segment->modified = group.back()->modified;
  // An empty file overwrites the old one in a copy of the directory. Readers would take later
  // transactions for aborted by an entry whose marker is gone.
  output.segment->has_txn_index = group.front()->has_txn_index;
  co_return co_await finish_replacement(log_, output.segment, output.file, std::move(output.txns));
}

}  // namespace moldau::storage::internal
