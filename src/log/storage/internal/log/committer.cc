#include "storage/internal/log/committer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/space_ahead.h"
#include "storage/internal/store_state.h"
#include "storage/metadata_space.h"

namespace moldau::storage::internal {

namespace {

// What a journaled round takes at most; what is left waits for the next round.
constexpr std::size_t kJournaledBytesMax = std::size_t{4} << 20;
// From this size on a log rather syncs in place than wait for the next round.
constexpr std::size_t kRatherInPlaceBytes = std::size_t{32} << 10;
// Deferred and new batches of a log that are worth a write in place.
constexpr std::size_t kJoinedBytes = std::size_t{256} << 10;
// One log's part of one round.
constexpr std::size_t kLogRoundBytesMax = std::size_t{16} << 20;
// A piece counts with no more in its log's average, so that one burst is soon forgotten.
constexpr std::size_t kUsualBytesMax = std::size_t{192} << 10;
// Logs in place at one time, up to which each one's write and sync are one trip.
constexpr std::size_t kSyncedWritesMax = 8;

// However much is synced, recovery points are written no more often.
constexpr base::Duration kRecoveryPointsPause = std::chrono::seconds(1);

constexpr std::array<std::byte, 8> kPadding{};

base::Bytes padding(std::size_t bytes) {
  return base::Bytes(kPadding).first(padded(bytes) - bytes);
}

EntryHeader header_of(const LogState& log, const SegmentWrite& write) {
  return {.number = 0,
          .kind = EntryKind::kAppend,
          .log = log.key(),
          .leader_epoch = log.epochs.latest().value_or(logstate::EpochEntry{}).epoch,
          .base_offset = write.base_offset,
          .end_offset = write.end_offset,
          .segment_base = write.segment->base_offset,
          .position = static_cast<std::uint32_t>(write.position),
          .body_bytes = static_cast<std::uint32_t>(write.bytes),
          .name_bytes = static_cast<std::uint16_t>(log.topic().size())};
}

}  // namespace

Committer::Committer(StoreState& store, DataDirectory& directory, Journal& journal,
                     SpaceBudget& space)
    : store_(&store),
      directory_(&directory),
      journal_(&journal),
      space_(&space),
      names_(*store.loop, directory.path()),
      journaled_logs_(store, directory.outage()),
      deferred_(store),
      stage_(store.loop->disk(), store.options.staged_round_bytes),
      work_(*store.loop),
      journal_answered_(*store.loop),
      submission_finished_(*store.loop),
      scope_(*store.loop) {}

Committer::~Committer() = default;

rt::Loop& Committer::loop() { return *store_->loop; }

void Committer::start() {
  started_ = true;
  scope_.spawn(run());
}

rt::Task<> Committer::stop() { co_await scope_.stop_and_join(); }

void Committer::appended(LogState& log, std::size_t count) {
  if (!log.is_metadata) was_written_.store(true, std::memory_order_relaxed);
  if (log.synced_writes() && !log.is_metadata &&
      log.pending_bytes < store_->options.in_place_bytes) {
    LogTail& tail = log.tail();
    for (std::uint64_t number = tail.end_number() - count; number < tail.end_number(); ++number) {
      stage_.offer(log.topic(), tail.at(number));
    }
  }
  enqueue(log);
}

void Committer::enqueue(LogState& log) {
  if (log.phase != CommitPhase::kIdle) return;
  log.phase = CommitPhase::kQueued;
  queue_.push_back(&log);
  if (queue_.size() == 1) work_.notify_one();
}

void Committer::count_synced(std::uint64_t bytes) {
  synced_bytes_ += bytes;
  if (!started_ || writing_points_ || synced_bytes_ < store_->options.recovery_point_bytes) return;
  writing_points_ = true;
  scope_.spawn(write_recovery_points());
}

// Between its interval's turns, so that under load a start after a crash has seconds to read and
// not minutes.
rt::Task<> Committer::write_recovery_points() {
  synced_bytes_ = 0;
  const auto written = co_await store_->write_checkpoints(*directory_);
  if (!written && !written.error().offline) {
    LOG_ERROR(loop().log(), "storage", "{}", written.error().message);
  }
  store_->loop->mark("recovery points written under load");
  co_await rt::sleep_for(*store_->loop, kRecoveryPointsPause, scope_.token());
  writing_points_ = false;
}

void Committer::resume(LogState& log) {
  if (log.has_unwritten() && !log.failed()) enqueue(log);
  journaled_logs_.gate_opened();
}

void Committer::adopt(LogState& log, std::uint64_t region) { journaled_logs_.adopt(region, log); }

void Committer::forget(LogState& log, bool files_whole) {
  std::erase(queue_, &log);
  journaled_logs_.forget(log, files_whole);
  deferred_.forget(log);
}

std::unique_ptr<Round> Committer::take_round() {
  if (free_rounds_.empty()) {
    free_rounds_.push_back(std::make_unique<Round>(store_->loop->disk()));
  }
  auto round = std::move(free_rounds_.back());
  free_rounds_.pop_back();
  round->began = loop().now();
  return round;
}

void Committer::return_round(std::unique_ptr<Round> round) {
  round->logs.clear();
  round->writes.clear();
  round->slices.clear();
  round->entries.clear();
  round->journal_slices.clear();
  round->bytes = 0;
  round->journal_bytes = 0;
  round->deferred_writes = 0;
  round->deferred_bytes = 0;
  round->submitted_bytes = 0;
  round->staged = {};
  round->receipt = {};
  round->journal_answered = false;
  free_rounds_.push_back(std::move(round));
}

rt::Task<> Committer::run() {
  while (!scope_.stop_requested()) {
    if (queue_.empty()) {
      co_await work_.wait(scope_.token());
      continue;
    }
    if (deferred_.holds_up_rounds()) co_await deferred_.room();
    auto journaled = take_round();
    auto written = take_round();
    gather(*journaled, *written);
    build_entries(*journaled);
    ++store_->stats.rounds;
    const auto start = [this](std::unique_ptr<Round> round, auto commit) {
      if (round->logs.empty()) {
        return_round(std::move(round));
      } else {
        scope_.spawn((this->*commit)(std::move(round)));
      }
    };
    start_in_place();
    start(std::move(written), &Committer::commit_written);
    if (!journaled->logs.empty()) co_await commit_journaled(*journaled);
    start(std::move(journaled), &Committer::finish_in_place);
  }
}

// --- Gathering --------------------------------------------------------------------------------

// What the log's batches take in the journal, at most: they may lie in two segments.
std::size_t Committer::journal_cost(const LogState& log) {
  return log.pending_bytes + 2 * entry_bytes(log.topic().size(), 0) + 16;
}

void Committer::gather(Round& journaled, Round& written) {
  gathering_.swap(queue_);
  const std::size_t journal_room = std::min(kJournaledBytesMax, journal_->submission_bytes_max());
  for (LogState* log : gathering_) {
    if (!admit(*log)) continue;
    const bool defers = deferred_.accepts(*log);
    if (log->has_deferred() && !(defers && log->synced_writes())) {
      put_off(*log);
    } else if (!log->next_is_synced()) {
      add_small(written, *log);
    } else if (!log->synced_writes() || goes_in_place(*log, journaled)) {
      add_in_place(*log);
    } else if (journaled.journal_bytes + journal_cost(*log) > journal_room) {
      log->gate.leave();  // Full: among the first of the next round.
      log->phase = CommitPhase::kQueued;
      queue_.push_back(log);
    } else {
      journaled.journal_bytes += journal_cost(*log);
      if (defers) {
        add_deferring(journaled, *log);
      } else {
        add_small(journaled, *log);
      }
    }
  }
  gathering_.clear();
}

// Whether the log takes part now. When it does, it has passed its gate.
bool Committer::admit(LogState& log) {
  log.phase = CommitPhase::kIdle;
  if (log.failed() || !log.has_unwritten()) return false;
  if (!log.gate.try_enter()) return false;  // resume() brings it back.
  if (files_ready(log) && !has_filled_rolled(log) && !log.end_doubted && !has_gap_to_note(log)) {
    log.phase = CommitPhase::kBusy;
    return true;
  }
  put_off(log);
  return false;
}

// The log has passed its gate, and comes again when its files are open and up to date.
void Committer::put_off(LogState& log) {
  log.phase = CommitPhase::kOpening;
  scope_.spawn(open_files(log));
}

void Committer::add_in_place(LogState& log) {
  if (log.deferred.writing) return put_off(log);
  if (!log.is_metadata && journal_->ready()) store_->loop->mark("synced in place");
  in_place_.push_back(&log);
}

rt::Task<> Committer::open_files(LogState& log) {
  // The metadata log does not wait behind thousands of partitions.
  if (!log.is_metadata) co_await store_->opening_files.acquire(1);
  auto opened = co_await open_for_append(log);
  for (int attempt = 0; !opened && log.is_metadata; ++attempt) {
    if (!co_await make_space_for_metadata(opened.error().io, attempt)) break;
    opened = co_await open_for_append(log);
  }
  if (!log.is_metadata) store_->opening_files.release(1);
  if (opened && !log.failed() && has_gap_to_note(log)) opened = co_await note_gaps(&log);
  log.phase = CommitPhase::kIdle;
  if (!opened) {
    log.fail_write(opened.error());
  } else {
    enqueue(log);
  }
  log.gate.leave();
}

bool Committer::goes_in_place(const LogState& log, const Round& journaled) const {
  if (log.is_metadata || !journal_->ready()) return true;
  const std::size_t cost = journal_cost(log);
  const std::size_t room = std::min(kJournaledBytesMax, journal_->submission_bytes_max());
  if (cost > room) return true;
  const std::size_t crossover = store_->options.in_place_bytes;
  const std::uint32_t used = journal_->used_percent();
  if (log.has_deferred() && used < 85) return log.pending_bytes >= crossover || joins_deferred(log);
  if (journaled.journal_bytes + cost > room && log.pending_bytes >= kRatherInPlaceBytes)
    return true;
  // A journaled piece between large ones would send the next of them through the page cache too.
  if (log.usual_bytes >= crossover / 3 * 2 && writes_directly(log)) return true;
  // The fuller the journal, the more its bytes cost: they are written twice.
  if (used >= 85) return log.pending_bytes >= crossover / 16;
  if (used >= 60) return log.pending_bytes >= crossover / 4;
  return log.pending_bytes >= crossover;
}

// Batches that go to the segment with the deferred ones are written only once. They wait for that
// write, which is no longer than the journal's while so much is pending.
bool Committer::joins_deferred(const LogState& log) const {
  return !log.deferred.writing && store_->pending_bytes >= 4 * kJoinedBytes &&
         log.deferred.bytes + log.pending_bytes >= kJoinedBytes;
}

// Takes over the log's unwritten batches, one write for each segment they belong to.
void Committer::add(Round& round, LogState& log) {
  const std::size_t index = round.logs.size();
  LogCommit commit{.log = &log};
  SegmentWrite* write = nullptr;
  std::uint64_t number = log.next_to_write;
  for (; number < log.tail().end_number() && commit.bytes < kLogRoundBytesMax; ++number) {
    const TailBatch& batch = log.tail().at(number);
    const bool next_segment = write != nullptr && batch.position != write->position + write->bytes;
    if (write == nullptr || next_segment) {
      SegmentRef segment = log.segment_for(batch.base_offset);
      // The next round opens it.
      if (next_segment && (segment->file == nullptr || segment->behind_gap)) break;
      write = &round.writes.emplace_back();
      write->log = index;
      write->segment = std::move(segment);
      write->file = write->segment->file;
      write->position = batch.position;
      write->first_slice = round.slices.size();
      write->first_number = number;
      write->base_offset = batch.base_offset;
    }
    write->end_number = number + 1;
    round.slices.push_back(batch.header.span());
    if (!batch.body.empty()) round.slices.push_back(batch.body.span());
    write->slice_count = round.slices.size() - write->first_slice;
    write->bytes += batch.size();
    write->end_offset = batch.last_offset + 1;
    commit.bytes += batch.size();
    commit.end_offset = write->end_offset;
  }
  commit.end_number = number;
  log.usual_bytes = ((3 * log.usual_bytes) + std::min(commit.bytes, kUsualBytesMax)) / 4;
  round.bytes += commit.bytes;
  round.logs.push_back(commit);
}

void Committer::add_deferring(Round& round, LogState& log) {
  add(round, log);
  round.logs.back().defers = true;
  ++round.deferred_writes;
  round.deferred_bytes += round.logs.back().bytes;
}

// In place, one write takes the log's deferred batches and the new ones behind them.
void Committer::add_with_deferred(Round& round, LogState& log) {
  if (!log.has_deferred()) return add(round, log);
  DeferredBatches& deferred = log.deferred;
  const std::size_t first_slice = round.slices.size();
  for (std::uint64_t number = deferred.first_number; number < deferred.end_number; ++number) {
    round.slices.push_back(TailCache::bytes_of_held(log.tail().at(number)));
  }
  add(round, log);
  SegmentWrite& write = round.writes.back();
  write.position -= deferred.bytes;
  write.bytes += deferred.bytes;
  write.first_slice = first_slice;
  write.slice_count = round.slices.size() - first_slice;
  ASSERT(write.segment == deferred.segment && write.position == write.segment->written);
  ASSERT(!deferred.writing);
  deferred.writing = true;
  round.logs.back().takes_deferred = true;
}

// For appends of a few pages.
void Committer::add_small(Round& round, LogState& log) {
  ASSERT(!log.has_deferred());
  add(round, log);
  SegmentWrite& last = round.writes.back();
  const base::Bytes zeros = fill_behind(log, *last.segment, last.position + last.bytes);
  if (zeros.empty()) return;
  last.fill_bytes = zeros.size();
  round.slices.push_back(zeros);
}

// --- Committing -------------------------------------------------------------------------------

rt::Task<> Committer::write_segments(Round& round, WriteKind kind) {
  const PendingSyncs::Sync sync(store_->syncs);
  for (int attempt = 0;; ++attempt) {
    list_writes(round, kind);
    co_await round.writing.run();
    if (!metadata_lacked_space(round)) break;
    const rt::IoError full{.code = rt::IoErrorCode::kNoSpace};
    if (!co_await make_space_for_metadata(full, attempt)) break;
  }
  finish_writes(round, kind);
}

void Committer::list_writes(Round& round, WriteKind kind) {
  round.writing.clear();
  for (SegmentWrite& write : round.writes) {
    if (round.logs[write.log].defers) continue;
    store_->open_files.touch(*write.segment);
    const std::size_t count = write.slice_count + (write.fill_bytes > 0 ? 1 : 0);
    const auto slices =
        std::span<const base::Bytes>(round.slices).subspan(write.first_slice, count);
    write.operation = round.writing.add_write(kind, write.file, write.position, slices);
  }
}

void Committer::finish_writes(Round& round, WriteKind kind) {
  for (std::size_t i = 0; i < round.writes.size(); ++i) note_written(round, i, kind);
  for (const LogCommit& commit : round.logs) {
    LogState& log = *commit.log;
    if (commit.takes_deferred) {
      log.deferred.writing = false;
      log.wake();
    }
    if (log.failed()) continue;
    if (!commit.defers) log.next_to_write = commit.end_number;
    if (base::planted(base::PlantedBug::kAnswerBeforeSync) && log.listener != nullptr) {
      log.listener->durable_end_moved(*log.log, commit.end_offset);
    }
  }
}

// The round can be written again: the same bytes go to the same places. Not after an error of
// another kind, which a second attempt might not show.
bool Committer::metadata_lacked_space(const Round& round) const {
  bool lacked = false;
  for (const SegmentWrite& write : round.writes) {
    if (round.logs[write.log].defers) continue;
    const std::size_t i = write.operation;
    const auto& result = round.writing.result(i);
    if (result) continue;
    if (round.writing.sync_failed(i) || result.error().code != rt::IoErrorCode::kNoSpace)
      return false;
    lacked = lacked || round.logs[write.log].log->is_metadata;
  }
  return lacked && !scope_.stop_requested();
}

rt::Task<bool> Committer::make_space_for_metadata(std::optional<rt::IoError> error, int attempt) {
  if (!error || error->code != rt::IoErrorCode::kNoSpace) co_return false;
  // Records must not take what is freed before the next look at the disk.
  space_->look(0, space_->settled_bytes());
  store_->hurry_deletions();
  co_return co_await free_space_for_metadata(store_->loop, directory_, error, attempt);
}

void Committer::note_written(Round& round, std::size_t index, WriteKind kind) {
  const SegmentWrite& write = round.writes[index];
  const LogCommit& commit = round.logs[write.log];
  if (commit.defers) return;
  LogState& log = *commit.log;
  if (const auto& result = round.writing.result(write.operation); !result) {
    const std::string path = log.file_path(write.segment->base_offset, ".log");
    const auto failed = round.writing.sync_failed(write.operation)
                            ? sync_error(log, path, result.error())
                            : io_error("write", path, result.error());
    log.fail_write(failed.error());
  }
  if (log.failed()) return;
  const FinishedWrite finished{.kind = kind,
                               .went_directly = round.writing.went_directly(write.operation),
                               .end_position = write.position + write.bytes,
                               .end_offset = write.end_offset};
  if (write.fill_bytes > 0) write.segment->filled = finished.end_position + write.fill_bytes;
  if (finished.went_directly) store_->stats.direct_bytes += write.bytes - log.deferred.bytes;
  note_write(log, write.segment, write.file, finished);
  if (commit.takes_deferred) {
    deferred_.remove(log, log.deferred.end_number);
    store_->loop->mark("deferred batches written in place");
  }
  reserve_ahead(log, write.segment);
}

rt::Task<> Committer::commit_written(std::unique_ptr<Round> round) {
  co_await write_segments(*round);
  for (const LogCommit& commit : round->logs) complete(commit);
  return_round(std::move(round));
}

// Whether the log's unwritten batches, all of its last segment, go past the page cache.
bool Committer::writes_directly(const LogState& log) const {
  return log.pending_bytes >= store_->options.direct_bytes &&
         can_write_directly(log, *log.segments.back());
}

void Committer::commit_alone(LogState& log, WriteKind kind) {
  auto round = take_round();
  add_with_deferred(*round, log);
  scope_.spawn(commit_in_place(std::move(round), kind));
}

// Few logs are written and synced in one trip each. Of many the writes come first and the syncs all
// at once: the file system takes more of them together. Direct writes are synced by themselves.
void Committer::start_in_place() {
  std::erase_if(in_place_, [this](LogState* log) {
    if (!writes_directly(*log)) return false;
    commit_alone(*log, WriteKind::kDirectWrite);
    return true;
  });
  if (in_place_.size() > kSyncedWritesMax) {
    auto round = take_round();
    for (LogState* log : in_place_) add_with_deferred(*round, *log);
    scope_.spawn(commit_in_place(std::move(round), WriteKind::kWrite));
  } else {
    for (LogState* log : in_place_) commit_alone(*log, WriteKind::kWriteAndSync);
  }
  in_place_.clear();
}

rt::Task<> Committer::commit_in_place(std::unique_ptr<Round> round, WriteKind kind) {
  co_await write_segments(*round, kind);
  store_->stats.in_place_bytes += round->bytes;
  co_await finish_in_place(std::move(round));
}

// Syncs the files of the round's logs, all at once; each log goes on as soon as its own is done.
rt::Task<> Committer::finish_in_place(std::unique_ptr<Round> round) {
  store_->stats.in_place_syncs += round->logs.size();
  for (std::size_t i = 1; i < round->logs.size(); ++i) {
    scope_.spawn(sync_and_complete(round->logs[i], round->began));
  }
  const LogCommit first = round->logs.front();
  const base::Instant began = round->began;
  return_round(std::move(round));
  co_await sync_and_complete(first, began);
}

rt::Task<> Committer::sync_and_complete(LogCommit commit, base::Instant began) {
  LogState& log = *commit.log;
  if (!log.failed()) {
    auto synced = co_await sync_log(log);
    for (int attempt = 0; !synced && log.is_metadata; ++attempt) {
      if (!co_await make_space_for_metadata(synced.error().io, attempt)) break;
      synced = co_await sync_log(log);
    }
    if (!synced) log.fail_write(synced.error());
    store_->stats.synced_in_place.add(loop().now() - began);
  }
  complete(commit);
}

// Whether the journal's write carries those to the segments.
bool Committer::goes_in_one_trip(const Round& round) const {
  if (base::planted(base::PlantedBug::kAnswerBeforeSync)) return false;
  // Files that are pushed out meanwhile would stay open for longer.
  if (store_->open_files.count() >= store_->options.open_files_max) return false;
  const std::size_t bytes = round.bytes - round.deferred_bytes;
  return bytes < store_->options.staged_round_bytes &&
         Journal::carries(round.writes.size() - round.deferred_writes, bytes);
}

// Afterwards round.logs holds those that must still be synced in place. The submission is finished
// only when its segments are written too: before that a sync of theirs, by which flush_region()
// frees the region, would cover nothing of it.
rt::Task<> Committer::commit_journaled(Round& round) {
  ++submissions_started_;
  if (goes_in_one_trip(round)) {
    const PendingSyncs::Sync sync(store_->syncs);
    list_writes(round, WriteKind::kWrite);
    co_await send_to_journal(round, &round.writing);
    if (!round.receipt.carried) co_await round.writing.run();
    finish_writes(round, WriteKind::kWrite);
  } else {
    scope_.spawn(send_to_journal(round, nullptr));
    co_await write_segments(round);
  }
  while (!round.journal_answered) co_await journal_answered_.wait();
  write_back(round);  // Not sooner: the journal's write would wait behind it.
  if (round.receipt.durable) {
    store_->stats.journaled_bytes += round.bytes;
    store_->stats.journaled.add(loop().now() - round.began, round.logs.size());
    for (const LogCommit& commit : round.logs) complete(commit);
    round.logs.clear();
    deferred_.relieve();
  }
  // The journal has refused these, and no file has them. Their next round finds it not ready.
  std::erase_if(round.logs, [this](const LogCommit& commit) {
    if (!commit.defers) return false;
    if (commit.log->failed()) commit.log->drop_failed_tail();
    release(*commit.log);
    return true;
  });
  ++submissions_finished_;
  submission_finished_.notify_all();
}

void Committer::write_back(const Round& round) {
  write_back_.begin_round(round.bytes, journaled_logs_.count());
  std::vector<rt::FileRange> pieces;
  for (const SegmentWrite& write : round.writes) {
    if (round.logs[write.log].defers) continue;
    const auto piece = write_back_.take(write.segment);
    if (!piece.has_value()) continue;
    pieces.push_back({.file = write.file, .position = piece->position, .length = piece->length});
  }
  if (!pieces.empty()) scope_.spawn(loop().disk().write_back(std::move(pieces)));
}

rt::Task<> Committer::send_to_journal(Round& round, DiskBatch* carried) {
  const JournalSubmission submission{.slices = round.journal_slices,
                                     .entries = round.entries,
                                     .bytes = round.submitted_bytes,
                                     .staged = round.staged,
                                     .carried = carried};
  round.receipt = co_await rt::call(*store_->loop, journal_->loop(), journal_->commit(submission));
  if (round.receipt.durable) {
    for (const LogCommit& commit : round.logs) {
      journaled_logs_.add(round.receipt.region, *commit.log, commit.end_offset);
    }
  }
  round.journal_answered = true;
  journal_answered_.notify_all();
}

// A log's entries come all from the stage or none does, so that they stay in their order.
void Committer::build_entries(Round& round) {
  const bool from_stage = stage_.is_worth(count_staged(round));
  round.entry_headers.resize(round.writes.size() * kEntryHeaderBytes);
  for (std::size_t i = 0; i < round.writes.size(); ++i) {
    const SegmentWrite& write = round.writes[i];
    if (from_stage && round.logs[write.log].staged_bytes > 0) {
      take_staged(round, write);
    } else {
      append_entry(round, write, round.entry_headers.data() + i * kEntryHeaderBytes);
    }
  }
  round.staged = stage_.finish(round.bytes, round.entries);
  if (from_stage) store_->loop->mark("journaled from the stage");
}

std::size_t Committer::count_staged(Round& round) const {
  std::size_t all = 0;
  for (LogCommit& commit : round.logs) {
    const LogState& log = *commit.log;
    for (std::uint64_t number = log.next_to_write; number < commit.end_number; ++number) {
      const std::size_t bytes = stage_.bytes_of(log.tail().at(number));
      commit.staged_bytes = bytes == 0 ? 0 : commit.staged_bytes + bytes;
      if (bytes == 0) break;
    }
    all += commit.staged_bytes;
  }
  return all;
}

void Committer::take_staged(const Round& round, const SegmentWrite& write) {
  const LogState& log = *round.logs[write.log].log;
  EntryHeader header = header_of(log, write);
  for (std::uint64_t number = write.first_number; number < write.end_number; ++number) {
    const TailBatch& batch = log.tail().at(number);
    header.base_offset = batch.base_offset;
    header.end_offset = batch.last_offset + 1;
    header.position = batch.position;
    header.body_bytes = static_cast<std::uint32_t>(batch.size());
    stage_.take(batch, header, log.topic());
  }
  store_->stats.staged_bytes += write.bytes;
}

void Committer::append_entry(Round& round, const SegmentWrite& write, std::byte* header) {
  const LogState& log = *round.logs[write.log].log;
  const std::string& name = log.topic();
  round.entries.push_back({.header = header_of(log, write), .name = name, .to = header});
  auto& slices = round.journal_slices;
  slices.emplace_back(header, kEntryHeaderBytes);
  slices.push_back(base::as_bytes(name));
  if (const auto pad = padding(name.size()); !pad.empty()) slices.push_back(pad);
  const auto first = round.slices.begin() + static_cast<std::ptrdiff_t>(write.first_slice);
  slices.insert(slices.end(), first, first + static_cast<std::ptrdiff_t>(write.slice_count));
  if (const auto pad = padding(write.bytes); !pad.empty()) slices.push_back(pad);
  round.submitted_bytes += entry_bytes(name.size(), write.bytes);
}

// --- After a round ----------------------------------------------------------------------------

void Committer::complete(const LogCommit& commit) {
  LogState& log = *commit.log;
  if (log.failed()) {
    log.drop_failed_tail();
  } else {
    if (commit.defers) {
      deferred_.add(log, commit.end_number);
    } else if (commit.bytes < kJoinedBytes) {
      log.tail_cache().detach_beside_held(log, log.durable_end, commit.end_number);
    }
    log.settle_pending(commit.bytes);
    log.set_durable_end(commit.end_offset);
    if (!log.synced_writes()) store_->await_flush(log);
  }
  release(log);
}

void Committer::release(LogState& log) {
  log.tail_cache().trim(loop().now());
  if (store_->pending_bytes < store_->options.pending_bytes_max) store_->room.notify_all();
  log.phase = CommitPhase::kIdle;
  if (log.has_unwritten() && !log.failed()) enqueue(log);
  start_maintenance(log);
  log.wake();
  log.gate.leave();
}

// A submission on its way may hold entries of this region, and its segments may not be written.
rt::Task<bool> Committer::flush_region(std::uint64_t region) {
  const std::uint64_t started = submissions_started_;
  while (submissions_finished_ < started) co_await submission_finished_.wait();
  co_return co_await journaled_logs_.flush(region);
}

}  // namespace moldau::storage::internal
