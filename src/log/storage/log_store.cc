#include "storage/log_store.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include "base/planted.h"
#include "base/restart_level.h"
#include "base/result.h"
#include "rt/call.h"
#include "rt/random.h"
#include "rt/sleep.h"
#include "storage/internal/dirs/log_move.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/forked_log.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/producer_room.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage {

namespace internal {

Committer& StoreState::committer_for(const DataDirectory& directory) {
  const auto at = std::ranges::find_if(
      committers, [&](const auto& committer) { return &committer->directory() == &directory; });
  ASSERT(at != committers.end());
  return **at;
}

LogKey StoreState::key_of(const DataDirectory& directory,
                          const base::TopicPartition& partition) const {
  std::size_t index = 0;
  while (&committers[index]->directory() != &directory) ++index;
  return {index, partition};
}

void StoreState::await_flush(LogState& log) {
  if (log.awaits_flush || log.recovery_point >= log.written_end) return;
  log.awaits_flush = true;
  unsynced.push_back(
      {.key = key_of(log.committer->directory(), log.partition), .since = loop->now()});
}

std::shared_ptr<const LogOptions> StoreState::share(const LogOptions& wanted) {
  constexpr std::size_t kKept = 16;
  for (const auto& known : shared_options) {
    if (*known == wanted) return known;
  }
  if (shared_options.size() == kKept) shared_options.erase(shared_options.begin());
  shared_options.push_back(std::make_shared<const LogOptions>(wanted));
  return shared_options.back();
}

namespace {

// Logs that were synced together have their ranges due together. They share a trip off the loop,
// which keeps their files open and a core busy meanwhile.
constexpr std::size_t kForgottenAtOnceMax = 16;

rt::Task<> give_back_pages(StoreState& store) {
  while (store.page_window.has_next()) {
    std::vector<rt::FileRange> ranges;
    std::uint64_t bytes = 0;
    while (ranges.size() < kForgottenAtOnceMax) {
      const auto range = store.page_window.next();
      if (!range.has_value()) break;
      ranges.push_back(
          {.file = range->segment->file, .position = range->position, .length = range->length});
      bytes += range->length;
    }
    if (ranges.empty()) break;
    co_await store.loop->disk().forget_all(std::move(ranges));
    store.stats.forgotten_bytes += bytes;
  }
  store.forgetting = false;
}

rt::Task<> sync_for_closing(StoreState* store, rt::FileRef file, Outage* outage) {
  if (outage->cause() == nullptr) {
    const PendingSyncs::Sync sync(store->syncs);
    const auto synced = co_await store->loop->disk().sync(file);
    if (!synced) std::ignore = outage->sync_error(file->path(), synced.error());
  }
  --store->files_closing;
  store->file_closed.notify_all();
}

}  // namespace

void StoreState::sync_and_close(rt::FileRef file, Outage& outage) {
  loop->mark("synced before closing");
  ++files_closing;
  scope.spawn(sync_for_closing(this, std::move(file), &outage));
}

void StoreState::forget_pages() {
  if (forgetting || !page_window.has_next()) return;
  forgetting = true;
  scope.spawn(give_back_pages(*this));
}

void StoreState::keep_index(const SegmentRef& segment) {
  loaded_index_bytes += loaded_indexes.emplace_back(segment, segment->index.memory_bytes()).second;
  while (loaded_index_bytes > options.index_cache_bytes_max && loaded_indexes.size() > 1) {
    if (const SegmentRef oldest = loaded_indexes.front().first.lock(); oldest != nullptr) {
      // An index that was rebuilt and not saved is worth its memory.
      if (oldest->index_loaded && !oldest->index_dirty) oldest->unload_index();
    }
    loaded_index_bytes -= loaded_indexes.front().second;
    loaded_indexes.pop_front();
  }
}

LogOffsets offsets_of(const LogState& log) {
  return {.partition = log.partition,
          .recovery_point = log.prepared ? log.recovery_point : log.end,
          // What a start finds below it was on the disk.
          .high_watermark = std::min(log.high_watermark, log.durable_end),
          .log_start = std::max(log.log_start, log.coming_start),
          .cleaned_upto = log.cleaned_upto};
}

void StoreState::note_left(const DataDirectory& directory, const base::TopicPartition& partition) {
  opened_before.insert(key_of(directory, partition));
  const auto found = directory.partitions().find(partition);
  if (found != directory.partitions().end()) found->second.stale.set();
}

std::vector<LogState*> StoreState::logs_with_producers() const {
  std::vector<LogState*> all = being_opened;
  for (const auto& [key, log] : logs) all.push_back(log->state_.get());
  std::erase_if(all, [](const LogState* log) { return log->producers == nullptr; });
  return all;
}

std::vector<LogOffsets> StoreState::closed_offsets(const DataDirectory* directory) const {
  std::vector<LogOffsets> offsets;
  for (const auto& [in, of] : closed) {
    if (in == directory) offsets.push_back(of);
  }
  return offsets;
}

rt::Task<Result<void>> StoreState::write_checkpoints(const DataDirectory& directory) {
  if (checkpoints == nullptr) co_return Result<void>();
  co_return co_await rt::call(*loop, checkpoints->loop(), checkpoints->write_offsets(directory));
}

}  // namespace internal

namespace {

using internal::LogState;
using internal::StoreState;

// False when there is no directory. `noted`: a checkpoint names the log. Names leave the
// checkpoints before they are used again, so that the files are this topic's; without an id they
// are damaged, or the journal had it and is.
rt::Task<Result<bool>> check_topic_id(LogState& log, bool noted) {
  const base::TopicId found = CO_TRY(co_await internal::read_topic_id(disk_of(log), log.path));
  if (found == log.topic_id) co_return true;
  if (found.is_zero()) {
    if (const auto info = co_await disk_of(log).info(log.path); !info) {
      if (info.error().code == rt::IoErrorCode::kNotFound) co_return false;
      co_return io_error("look at", log.path, info.error());
    }
    // A crash came before the file was on disk. Nothing in here was promised, and it may be from an
    // earlier topic of this name; the metadata log has no other.
    if (!log.is_metadata && !noted) {
      co_return error(ErrorCode::kInconsistentTopicId, log.path + " has no topic id");
    }
  } else if (!internal::may_be_id(found, log.topic_id)) {
    co_return error(ErrorCode::kInconsistentTopicId, log.path + " belongs to topic id " +
                                                         found.to_string() + ", not to " +
                                                         log.topic_id.to_string());
  }
  const std::string path = log.path + "/" + std::string(internal::kPartitionMetadataName);
  // That of the metadata log is missing at a node's first start.
  if (!log.is_metadata || !found.is_zero()) {
    LOG_WARN(log.store->loop->log(), "storage", "{path} is damaged or missing: it is written anew",
             path);
  }
  const auto written = co_await rt::write_file_atomically(
      disk_of(log), path,
      base::SharedBytes::copy_of(internal::partition_metadata_text(log.topic_id)));
  if (!written) co_return io_error("write", path, written.error());
  co_return true;
}

// What a log without files is: empty, at offset 0.
void begin_empty(LogState& log) { log.prepared = true; }

// The directory is made anew, and the loader reports its records as lost and keeps their offsets
// taken, as when all segments are missing.
rt::Task<Result<void>> load_missing(LogState* log, FoundPartition found) {
  const base::Offset start = found.log_start_offset.value_or(base::Offset(0));
  base::Offset end = std::max(start, found.recovery_point.value_or(start));
  if (log->synced_writes()) end = std::max(end, found.high_watermark.value_or(end));
  if (end == base::Offset(0)) {
    begin_empty(*log);
    co_return Result<void>();
  }
  LOG_ERROR(log->store->loop->log(), "storage",
            "{path} is missing, and the checkpoints say that it ended at offset {end_offset}. If "
            "the partition has other replicas, this one copies the records from them. If it has "
            "none, it goes on at that offset: only then stop the node and restore the directory "
            "from a backup",
            log->path, end);
  log->store->loop->mark("partition directory missing");
  CO_TRY(co_await internal::make_directory_anew(log));
  found.end = end;
  co_return co_await internal::load_mended(*log, found, true, true);
}

rt::Task<Result<void>> load_log(LogState& log, std::optional<FoundPartition> found, bool clean,
                                bool trusted) {
  if (found && found->missing) co_return co_await load_missing(&log, *found);
  if (!found && !log.is_metadata) {
    begin_empty(log);
    co_return Result<void>();
  }
  FoundPartition offsets = found.value_or(FoundPartition{});
  if (log.is_metadata) {
    offsets.high_watermark = log.committer->directory().metadata_high_watermark();
  }
  // What was acknowledged has its topic's id on the disk, in its directory or in the journal.
  const bool acknowledged = log.synced_writes() && offsets.high_watermark > base::Offset(0);
  const bool noted = clean || acknowledged || offsets.recovery_point > base::Offset(0);
  const bool is_known = offsets.journaled_id == log.topic_id;
  if (!is_known && !CO_TRY(co_await check_topic_id(log, noted))) {
    begin_empty(log);
    co_return Result<void>();
  }
  if (trusted && offsets.recovery_point.has_value() && !log.is_metadata) {
    // We left it ourselves: the checkpoints say all that is needed until somebody uses it.
    log.directory_exists = true;
    log.log_start = offsets.log_start_offset.value_or(base::Offset(0));
    log.restart_offsets(*offsets.recovery_point);
    log.log_start = offsets.log_start_offset.value_or(base::Offset(0));
    log.high_watermark =
        std::clamp(offsets.high_watermark.value_or(log.log_start), log.log_start, log.end);
    log.cleaned_upto = std::min(offsets.cleaned_upto.value_or(base::kNoOffset), log.end);
    log.has_gaps = offsets.cleaned_upto.has_value();
    co_return Result<void>();
  }
  co_return co_await internal::load_mended(log, offsets, clean && !log.is_metadata, clean);
}

// Bytes of the log's segments; as far as they can be known when the disk does not answer.
rt::Task<std::uint64_t> bytes_of(LogState& log) {
  if (log.prepared || !log.directory_exists || log.failed()) co_return log.size_bytes();
  if (log.bytes_on_disk.has_value()) co_return *log.bytes_on_disk;
  const internal::UseOfLog use(log);
  rt::Disk& disk = disk_of(log);
  const auto files = co_await disk.list_files(log.path);
  if (!files) co_return 0;
  std::uint64_t bytes = 0;
  for (const rt::FileEntry& file : *files) {
    if (file.name.ends_with(internal::kLogSuffix)) bytes += file.info.size;
  }
  log.bytes_on_disk = bytes;
  co_return bytes;
}

// Of the copy that is to take the log's place.
std::optional<LogSize> future_of(const LogState& log) {
  if (log.move == nullptr || &log.move->target() == &log.committer->directory()) return {};
  return LogSize{.partition = log.partition,
                 .directory = log.move->target().id(),
                 .bytes = log.move->bytes(),
                 .is_future = true,
                 .offset_lag = log.end - log.move->copied_upto()};
}

// Returns the new path.
rt::Task<Result<std::string>> rename_away(StoreState& store, const DataDirectory& directory,
                                          base::TopicPartition partition, std::string_view suffix) {
  const std::string& parent = directory.path();
  const std::string path = directory.partition_path(partition);
  const std::string target =
      parent + "/" + suffixed_directory_name(partition, rt::random_uuid(*store.loop), suffix);
  const auto renamed = co_await store.loop->disk().rename(path, target);
  if (!renamed) co_return io_error("rename", path, renamed.error());
  // A topic has many partitions, and all go at once.
  const auto synced = co_await store.committer_for(directory).names().run();
  if (!synced) co_return directory.outage().sync_error(parent, synced.error());
  co_return target;
}

// As for remove(), of files without a log. Returns the new path.
rt::Task<Result<std::string>> move_away(StoreState& store, const DataDirectory& directory,
                                        base::TopicPartition partition, base::TopicId found,
                                        std::string_view suffix) {
  if (!found.is_zero()) {
    // The journal may hold entries of it.
    internal::Journal& journal = store.committer_for(directory).journal();
    const internal::EntryHeader header{
        .kind = internal::EntryKind::kRemove,
        .log = {.topic_id = found, .partition = partition.partition}};
    CO_TRY(co_await rt::call(*store.loop, journal.loop(),
                             journal.note(header, partition.topic.value())));
  }
  std::string target = CO_TRY(co_await rename_away(store, directory, partition, suffix));
  store.note_left(directory, partition);
  --directory.log_count();
  co_return std::move(target);
}

rt::Task<Result<void>> set_files_aside(StoreState& store, const DataDirectory& directory,
                                       base::TopicPartition partition, base::TopicId found) {
  const std::string target =
      CO_TRY(co_await move_away(store, directory, partition, found, "-stray"));
  LOG_WARN(store.loop->log(), "storage",
           "{path} is not known to the cluster: renamed to {new_path}",
           directory.partition_path(partition), target);
  ++*store.files_dropped;
  store.loop->mark("directory set aside");
  co_return Result<void>();
}

// `found`: the topic id in the directory.
bool is_deleted(const DataDirectory& directory, const Stray& stray, const base::TopicId& found) {
  if (!found.is_zero()) return std::ranges::count(stray.deleted, found) > 0;
  // A power loss takes the id of files that were never synced: then there is only the name to go
  // by. Of others it is damage, and they are kept.
  const auto at = directory.partitions().find(stray.partition);
  const bool synced = at != directory.partitions().end() &&
                      at->second.recovery_point.value_or(base::Offset(0)) > base::Offset(0);
  return !stray.name_in_use && !stray.deleted.empty() && !synced;
}

struct ClearedStrays {
  std::size_t deleted = 0;
  std::size_t set_aside = 0;
  std::size_t missing = 0;
};

// Copies that were to take the place of a log that is none any more.
void delete_futures(StoreState& store, const base::TopicPartition& partition) {
  for (const auto& committer : store.committers) {
    const auto [from, upto] = committer->directory().futures().equal_range(partition);
    for (auto at = from; at != upto; ++at) internal::delete_directory_later(store, at->second);
  }
}

rt::Task<Result<void>> clear_stray(StoreState& store, const DataDirectory& directory, Stray stray,
                                   ClearedStrays& cleared) {
  const std::string path = directory.partition_path(stray.partition);
  const auto at = directory.partitions().find(stray.partition);
  if (at != directory.partitions().end() && at->second.missing) {
    // After a clean stop the checkpoints are those of the topic that has the name now.
    if (stray.name_in_use && directory.clean_shutdown().has_value()) co_return Result<void>();
    store.note_left(directory, stray.partition);
    --directory.log_count();
    ++cleared.missing;
    co_return Result<void>();
  }
  const base::TopicId found = CO_TRY(co_await internal::read_topic_id(store.loop->disk(), path));
  if (!stray.name_in_use) delete_futures(store, stray.partition);
  if (is_deleted(directory, stray, found)) {
    std::string target =
        CO_TRY(co_await move_away(store, directory, stray.partition, found, "-delete"));
    internal::delete_directory_later(store, std::move(target));
    store.loop->mark("deletion finished by a start");
    ++cleared.deleted;
  } else if (!stray.name_in_use) {
    CO_TRY(co_await set_files_aside(store, directory, stray.partition, found));
    ++cleared.set_aside;
  }
  co_return Result<void>();
}

rt::Task<> try_to_clear(StoreState& store, const DataDirectory& directory, Stray stray,
                        ClearedStrays& cleared) {
  Outage& outage = directory.outage();
  Result<void> outcome;
  co_await store.opening.acquire(1);
  if (outage.cause() == nullptr) {
    outcome = outage.checked(co_await clear_stray(store, directory, stray, cleared));
  }
  store.opening.release(1);
  if (!outcome && outage.cause() == nullptr) {
    LOG_ERROR(store.loop->log(), "storage",
              "{path} may be left of a deleted topic, and stays: {error}",
              directory.partition_path(stray.partition), outcome.error().message);
  }
}

}  // namespace

LogStoreOptions within_file_limit(std::uint64_t descriptors_max, std::size_t loops) {
  // The kernel keeps some memory for each.
  constexpr std::uint64_t kOpenFilesMax = 65'536;
  constexpr std::size_t kFilesALog = 8;
  LogStoreOptions options;
  options.open_files_max = std::clamp<std::uint64_t>(descriptors_max / 4 / loops, 4, kOpenFilesMax);
  options.logs_at_once_max =
      std::clamp<std::size_t>(options.open_files_max / kFilesALog, 1, options.logs_at_once_max);
  options.opening_max = std::min(options.opening_max, options.logs_at_once_max);
  return options;
}

LogStore::LogStore(rt::Loop& loop, LogStoreOptions options)
    : state_(std::make_unique<StoreState>(loop, options)) {}

LogStore::~LogStore() = default;

rt::Loop& LogStore::loop() const { return *state_->loop; }

rt::Task<Result<Log*>> LogStore::open(DataDirectory& directory, LogSpec spec,
                                      LogListener* listener) {
  ASSERT(state_->loop->is_current());
  const auto key = state_->key_of(directory, spec.partition);
  ASSERT(!state_->logs.contains(key));
  const bool staged = spec.is_staged;
  auto log = std::make_unique<LogState>(*state_, state_->committer_for(directory), std::move(spec));
  if (staged) CO_TRY(directory.outage().checked(co_await internal::adopt_staged_fork(log.get())));
  const auto& partitions = directory.partitions();
  const auto at = partitions.find(log->partition);
  std::optional<FoundPartition> found;
  if (at != partitions.end()) found = at->second;
  // The checkpoints of the start say nothing about a log that was used or set aside since, except
  // that it may have been cleaned.
  const bool reopened = state_->opened_before.contains(key) || (found && found->stale.is_set());
  if (reopened) found = FoundPartition{.cleaned_upto = base::kNoOffset};
  if (staged) found = FoundPartition();
  // What the failed one changed may be in memory only, and the journal does not have it.
  if (found && state_->opened_in_vain.contains(key)) found->journal_region.reset();
  const bool clean =
      directory.clean_shutdown().has_value() && !reopened && !(found && found->promoted);
  Outage& outage = directory.outage();
  Result<void> loaded;
  co_await state_->opening.acquire(1);
  state_->being_opened.push_back(log.get());
  if (outage.cause() == nullptr && log->options->tiered) {
    loaded = outage.checked(co_await internal::read_tier_note(log.get()));
  }
  if (outage.cause() == nullptr && loaded) {
    loaded =
        outage.checked(co_await load_log(*log, found, clean, clean && directory.stopped_by_us()));
  }
  std::erase(state_->being_opened, log.get());
  state_->opening.release(1);
  if (outage.cause() != nullptr) loaded = std::unexpected(*outage.cause());
  if (!loaded) {
    const bool again = !state_->opened_in_vain.insert(key).second;
    for (const auto& segment : log->segments) state_->open_files.close(*segment);
    if (!loaded.error().offline && !(again && passes(loaded.error()))) {
      LOG_ERROR(state_->loop->log(), "storage", "{}", loaded.error().message);
    }
    co_return std::unexpected(loaded.error());
  }
  // Recovery is over for this log; whether anybody will use it is another question.
  for (const auto& segment : log->segments) state_->open_files.close(*segment);
  log->listener = listener;
  std::unique_ptr<Log> opened(new Log(std::move(log)));
  Log* const result = opened.get();
  ASSERT(!state_->logs.contains(key));
  state_->logs.emplace(key, std::move(opened));
  LogState& state = *result->state_;
  if (state.recovery_point < state.durable_end) {
    state.committer->adopt(state, found->journal_region.value());
  }
  if (state.options->cleanup_compact && directory.left_by_others()) {
    // A new directory, or one of Apache Kafka's: from now on its checkpoints are ours, and a crash
    // finds out from them whether a gap in the log is compaction's.
    const auto written = co_await state_->write_checkpoints(directory);
    if (!written && !written.error().offline) {
      LOG_ERROR(state_->loop->log(), "storage", "{}", written.error().message);
    }
  }
  if (state.has_fork_note) {
    const auto settled = co_await internal::settle_fork_note(&state);
    if (!settled) state.fail(settled.error());
  }
  if (!reopened) co_await continue_move(*result);
  co_return result;
}

rt::Task<> LogStore::retire(Log& log) {
  LogState& state = *log.state_;
  state.step(internal::LogEvent::kCloseBegins);
  state.changed.notify_all();
  co_await internal::settle(state);
  while (state.reads > 0) co_await state.changed.wait();
  co_await state.gate.close();
}

void LogStore::drop(Log& log, bool files_whole) {
  LogState& state = *log.state_;
  state.settle_pending(state.pending_bytes);
  state.committer->forget(state, files_whole);
  const auto key = state_->key_of(state.committer->directory(), state.partition);
  state_->note_left(state.committer->directory(), state.partition);
  state_->logs.erase(key);
}

rt::Task<Result<void>> LogStore::remove(Log& log, bool as_stray) {
  co_await end_move(log, false);
  LogState& state = *log.state_;
  const DataDirectory& directory = state.committer->directory();
  state.step(internal::LogEvent::kCloseBegins);
  state.listener = nullptr;
  co_await internal::settle(state);
  Result<void> outcome;
  // A stray's records are to stay, and the note would void their only copy.
  if (as_stray) outcome = co_await internal::write_deferred(&state);
  // Before the files move: a replay must not make them again.
  if (outcome)
    outcome = co_await internal::note_in_journal(state, internal::EntryKind::kRemove, state.end);
  co_await retire(log);
  Result<std::string> renamed;
  if (outcome && state.directory_exists) {
    renamed = directory.outage().checked(
        co_await rename_away(*state_, directory, state.partition, as_stray ? "-stray" : "-delete"));
    if (!renamed) outcome = std::unexpected(renamed.error());
  }
  const base::Duration delay = internal::deletion_delay(state);
  const auto key = state_->key_of(directory, state.partition);
  const bool gone = outcome && (state.directory_exists || !state.failed());
  drop(log, outcome.has_value());
  // Unless the start has found the name, its next log is like any new one.
  if (gone && !directory.partitions().contains(key.second)) state_->opened_before.erase(key);
  --directory.log_count();
  // Checkpoints go by name: what they say of this log would be taken for the next one's.
  const auto forgotten = co_await state_->write_checkpoints(directory);
  // Not sooner: until then the renamed directory tells a start that nothing is lost.
  // If they were not written, only its files go, which a full disk needs.
  if (outcome && !renamed->empty() && !as_stray) {
    if (forgotten) {
      internal::delete_directory_later(*state_, *renamed, delay);
    } else {
      internal::empty_directory_later(*state_, *renamed, delay);
    }
  }
  if (outcome && !forgotten) outcome = forgotten;
  co_return outcome;
}

rt::Task<Result<void>> LogStore::set_aside(DataDirectory& directory,
                                           base::TopicPartition partition) {
  ASSERT(state_->loop->is_current());
  ASSERT(!state_->logs.contains(state_->key_of(directory, partition)));
  const auto found = directory.outage().checked(
      co_await internal::read_topic_id(state_->loop->disk(), directory.partition_path(partition)));
  CO_TRY(found);
  CO_TRY(
      directory.outage().checked(co_await set_files_aside(*state_, directory, partition, *found)));
  co_return co_await state_->write_checkpoints(directory);
}

rt::Task<Result<void>> LogStore::clear_strays(DataDirectory& directory, std::vector<Stray> strays) {
  ASSERT(state_->loop->is_current());
  ClearedStrays cleared;
  rt::Scope clearing(*state_->loop);
  for (Stray& stray : strays) {
    ASSERT(!state_->logs.contains(state_->key_of(directory, stray.partition)));
    clearing.spawn(try_to_clear(*state_, directory, std::move(stray), cleared));
  }
  co_await clearing.join();
  if (cleared.deleted > 0) {
    LOG_INFO(state_->loop->log(), "storage",
             "the files of {partitions} partitions in {directory} are removed: the last process "
             "ended while it deleted their topics",
             cleared.deleted, directory.path());
  }
  if (cleared.deleted + cleared.set_aside + cleared.missing == 0) co_return Result<void>();
  co_return co_await state_->write_checkpoints(directory);
}

rt::Task<Result<void>> LogStore::close(Log& log) {
  co_await end_move(log, true);
  co_await retire(log);
  auto closed = co_await internal::close_files(*log.state_);
  drop(log, closed.has_value());
  co_return closed;
}

bool LogStore::has_room() const {
  return state_->pending_bytes < state_->options.pending_bytes_max;
}

rt::Task<void> LogStore::room(rt::StopToken token) {
  while (!has_room() && !token.stop_requested()) co_await state_->room.wait(token);
}

void LogStore::reader_came() { state_->tail_cache.reader_came(); }

void LogStore::reader_left() { state_->tail_cache.reader_left(loop().now()); }

LogStoreStats LogStore::stats() const {
  LogStoreStats stats = state_->stats;
  stats.logs = state_->logs.size();
  stats.open_files = state_->open_files.count();
  stats.pending_bytes = state_->pending_bytes;
  stats.tail_cache_bytes = state_->tail_cache.bytes() + state_->metadata_tail_cache.bytes();
  stats.index_bytes = state_->loaded_index_bytes;
  for (const auto& committer : state_->committers) {
    stats.journal_used_percent =
        std::max(stats.journal_used_percent, committer->journal().used_percent());
  }
  if (state_->oldest_dirty.has_value()) {
    stats.oldest_dirty_ms =
        std::max<std::int64_t>(state_->loop->wall_now() - *state_->oldest_dirty, 0);
  }
  return stats;
}

base::LimitUse LogStore::producer_limit_use() const {
  const internal::ProducerTable& table = *state_->producer_table;
  return base::with_restart(
      table.reserve.use("moldau.producer.state.bytes", state_->producer_level()),
      table.restart_bytes);
}

rt::Task<std::vector<LogSize>> LogStore::sizes() {
  std::vector<LogSize> sizes;
  // Logs may come and go while one is looked at: walk by key.
  auto at = state_->logs.begin();
  while (at != state_->logs.end()) {
    const auto key = at->first;
    LogState& log = *at->second->state_;
    if (!log.is_metadata && !log.closing()) {
      if (const auto future = future_of(log)) sizes.push_back(*future);
      LogSize size{.partition = log.partition, .directory = log.committer->directory().id()};
      size.bytes = co_await bytes_of(log);
      sizes.push_back(std::move(size));
    }
    at = state_->logs.upper_bound(key);
  }
  co_return sizes;
}

std::vector<std::string> LogStore::paths_awaiting_deletion() const {
  return {state_->awaiting_deletion.begin(), state_->awaiting_deletion.end()};
}

rt::Task<std::uint64_t> Log::bytes_on_disk() { co_return co_await bytes_of(*state_); }

// --- For Storage --------------------------------------------------------------------------------

rt::Task<> LogStore::start() {
  for (const auto& committer : state_->committers) committer->start();
  co_return;
}

rt::Task<> LogStore::stop() {
  state_->scope.stop();
  state_->hurry_deletions();
  co_await state_->scope.stop_and_join();
  for (const auto& committer : state_->committers) co_await committer->stop();
}

rt::Task<std::vector<internal::LogOffsets>> LogStore::offsets(const DataDirectory* directory) {
  std::vector<internal::LogOffsets> all = state_->closed_offsets(directory);
  for (const auto& [key, log] : state_->logs) {
    const LogState& state = *log->state_;
    if (&state.committer->directory() != directory) continue;
    if (state.directory_exists) all.push_back(internal::offsets_of(state));
  }
  co_return all;
}

rt::Task<std::vector<base::TopicPartition>> LogStore::left(const DataDirectory* directory) {
  std::vector<base::TopicPartition> partitions;
  for (const auto& [index, partition] : state_->opened_before) {
    if (&state_->committers[index]->directory() == directory) partitions.push_back(partition);
  }
  co_return partitions;
}

rt::Task<> LogStore::apply_retention() {
  // Logs may come and go while one is looked at: walk by key.
  auto at = state_->logs.begin();
  while (at != state_->logs.end() && !state_->scope.stop_requested()) {
    const auto key = at->first;
    Log& log = *at->second;
    auto removed = log.state_->outage().checked(co_await log.apply_retention());
    if (!removed && !removed.error().offline) {
      internal::Mending mending(*log.state_);
      if (co_await mending.helps(removed.error().code))
        removed = log.state_->outage().checked(co_await log.apply_retention());
    }
    if (!removed && !removed.error().offline) {
      LOG_WARN(state_->loop->log(), "storage", "retention: {error}", removed.error().message);
    }
    at = state_->logs.upper_bound(key);
  }
  internal::make_room_for_producers(*state_);
  state_->told_producers_full = false;
}

rt::Task<> LogStore::flush_due() {
  const base::Instant now = state_->loop->now();
  for (internal::UnsyncedLog& one : std::exchange(state_->unsynced, {})) {
    const auto at = state_->logs.find(one.key);
    if (at == state_->logs.end()) continue;
    Log& log = *at->second;
    LogState& state = *log.state_;
    const bool waits = state.recovery_point < state.written_end && !state.failed();
    if (waits &&
        std::chrono::floor<base::Milliseconds64>(now - one.since) < state.options->flush_interval) {
      state_->unsynced.push_back(std::move(one));
      continue;
    }
    state.awaits_flush = false;
    if (!waits) continue;
    // A log that cannot be synced has said so, and takes no more records.
    if (co_await log.flush()) state_->loop->mark("flushed in time");
  }
}

rt::Task<> LogStore::hurry_deletions() {
  state_->hurry_deletions();
  co_return;
}

rt::Task<> LogStore::hurry_deferred_writes() {
  for (const auto& committer : state_->committers) committer->deferred().relieve();
  co_return;
}

rt::Task<> LogStore::close_idle_files() {
  state_->open_files.close_idle();
  state_->tail_cache.trim(loop().now());  // Else only an append does.
  if (base::planted(base::PlantedBug::kDeletedIndexesKept)) co_return;
  std::erase_if(state_->loaded_indexes, [this](const auto& loaded) {
    if (loaded.first.expired()) state_->loaded_index_bytes -= loaded.second;
    return loaded.first.expired();
  });
  co_return;
}

rt::Task<std::size_t> LogStore::take_offline(const DataDirectory* directory) {
  std::size_t partitions = 0;
  for (const auto& [key, log] : state_->logs) {
    LogState& state = *log->state_;
    if (&state.committer->directory() != directory) continue;
    state.fail(*directory->outage().cause());
    if (!state.is_metadata) ++partitions;
  }
  co_return partitions;
}

rt::Task<> LogStore::close_one(Log& log, std::vector<const DataDirectory*>& failed) {
  LogState& state = *log.state_;
  const DataDirectory* directory = &state.committer->directory();
  co_await state_->closing.acquire(1);
  co_await retire(log);
  const auto closed = state.outage().checked(co_await internal::close_files(state));
  state_->closing.release(1);
  if (!closed) {
    if (!closed.error().offline) {
      LOG_ERROR(state_->loop->log(), "storage", "cannot close {path}: {error}", state.path,
                closed.error().message);
    }
    failed.push_back(directory);
  } else if (state.directory_exists) {
    state_->closed.emplace_back(directory, internal::offsets_of(state));
  }
  drop(log, closed.has_value());
}

rt::Task<std::vector<const DataDirectory*>> LogStore::close_all() {
  for (const auto& [key, log] : state_->logs) {
    if (log->state_->move != nullptr) log->state_->move->end(true);
  }
  while (Log* moving = find_moving()) co_await end_move(*moving, true);
  std::vector<const DataDirectory*> failed;
  rt::Scope closing(*state_->loop);
  for (const auto& [key, log] : state_->logs) closing.spawn(close_one(*log, failed));
  co_await closing.join();
  co_return failed;
}

}  // namespace moldau::storage
