#include "storage/internal/log/log_files.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "base/text.h"
#include "rt/scope.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/disk_batch.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/space_ahead.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/store_state.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {

namespace {

// Segments synced at one time for one log; there are seldom more than two.
constexpr std::size_t kSyncedSegmentsMax = 8;

std::string metadata_path(const LogState& log) {
  return log.path + "/" + std::string(kPartitionMetadataName);
}

// Not synced: the first sync of the log does that, or the journal can make it again.
rt::Task<Result<void>> create_directory(LogState& log) {
  const DataDirectory& directory = log.committer->directory();
  if (directory.checkpoints_outdated()) CO_TRY(co_await log.store->write_checkpoints(directory));
  const auto made = co_await disk_of(log).make_directories(log.path);
  if (!made) co_return io_error("create", log.path, made.error());
  const std::string path = metadata_path(log);
  auto file = co_await disk_of(log).open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return io_error("create", path, file.error());
  const std::string text = partition_metadata_text(log.topic_id);
  const auto written = co_await disk_of(log).write_at(*file, 0, base::as_bytes(text));
  if (!written) co_return io_error("write", path, written.error());
  log.directory_exists = true;
  doubt_names(log);
  co_return Result<void>();
}

// Written anew for it: what was read may never have reached the disk.
rt::Task<Result<void>> sync_metadata(LogState& log) {
  const std::string path = metadata_path(log);
  const auto file = co_await disk_of(log).open(path, rt::OpenMode::kReadWrite);
  if (!file && file.error().code == rt::IoErrorCode::kNotFound) co_return Result<void>();
  if (!file) co_return io_error("open", path, file.error());
  const std::string text = partition_metadata_text(log.topic_id);
  const auto written = co_await disk_of(log).write_at(*file, 0, base::as_bytes(text));
  if (!written) co_return io_error("write", path, written.error());
  const auto synced = co_await disk_of(log).sync(*file);
  if (!synced) co_return sync_error(log, path, synced.error());
  co_return Result<void>();
}

// The log's own name, which does not change any more once it is durable.
rt::Task<Result<void>> sync_own_name(LogState& log) {
  const auto synced = co_await log.committer->names().run();
  if (!synced) co_return sync_error(log, log.committer->directory().path(), synced.error());
  co_return Result<void>();
}

// The use begins before the task does.
rt::Task<> look_for_removed(LogState* log, std::unique_ptr<UseOfLog> /*use*/) {
  co_await start_behind_removed(log);
}

// For tasks beside others.
rt::Task<> run_into(rt::Task<Result<void>> task, Result<void>& outcome) {
  outcome = co_await std::move(task);
}

rt::Task<Result<void>> sync_names(LogState& log, bool own_name) {
  if (log.names_synced == log.names_version) co_return Result<void>();
  const std::uint64_t version = log.names_version;
  if (!base::planted(base::PlantedBug::kNamesNotSynced)) {
    Result<void> own;
    rt::Scope beside(*log.store->loop);
    if (own_name) beside.spawn(run_into(sync_own_name(log), own));
    const auto synced = co_await disk_of(log).sync_directory(log.path);
    if (own_name) co_await beside.join();
    if (!synced) co_return sync_error(log, log.path, synced.error());
    CO_TRY(std::move(own));
  }
  log.names_synced = std::max(log.names_synced, version);
  co_return Result<void>();
}

struct SyncedSegments {
  base::Offset upto{0};
  bool complete = false;  // false: there are more
};

rt::Task<Result<SyncedSegments>> sync_segments(LogState& log) {
  struct Target {
    SegmentRef segment;
    std::uint64_t written;
  };
  std::vector<Target> targets;
  const base::Offset upto = log.written_end;
  for (auto at = log.segments.rbegin(); at != log.segments.rend(); ++at) {
    if ((*at)->synced < (*at)->written) targets.push_back({*at, (*at)->written});
    if ((*at)->base_offset <= log.recovery_point || targets.size() == kSyncedSegmentsMax) break;
  }
  for (const Target& target : targets) {
    const auto file = co_await open_segment(log, target.segment);
    if (target.segment->deleted) continue;  // Retention took it meanwhile.
    if (!file) co_return std::unexpected(file.error());
    const auto synced = co_await disk_of(log).sync(*file);
    if (!synced) co_return sync_error(log, (*file)->path(), synced.error());
    note_synced(log, target.segment, target.written);
  }
  co_return SyncedSegments{.upto = upto, .complete = targets.size() < kSyncedSegmentsMax};
}

bool epochs_are_saved(const LogState& log) {
  return !log.directory_exists || log.epochs_saved == log.epochs_version;
}

// All content side by side, then the names: two trips to the disk, which takes many files as fast
// as one.
rt::Task<Result<bool>> sync_everything(LogState& log, std::vector<rt::FileRef> also) {
  const std::uint32_t doubts = log.name_doubts;
  const bool own_name = doubts != log.name_doubts_settled;
  Result<void> epochs;
  Result<void> metadata;
  Result<void> others;
  rt::Scope beside(*log.store->loop);
  if (!epochs_are_saved(log)) beside.spawn(run_into(write_epochs(log), epochs));
  if (own_name) beside.spawn(run_into(sync_metadata(log), metadata));
  if (!also.empty()) beside.spawn(run_into(sync_files(log, std::move(also)), others));
  auto segments = co_await sync_segments(log);
  if (beside.size() > 0) co_await beside.join();
  CO_TRY(std::move(epochs));
  CO_TRY(std::move(metadata));
  CO_TRY(std::move(others));
  const SyncedSegments synced = CO_TRY(std::move(segments));
  if (synced.complete && has_unsaved_aborts(log)) CO_TRY(co_await save_aborts(&log, synced.upto));
  CO_TRY(co_await sync_names(log, own_name));
  log.name_doubts_settled = std::max(log.name_doubts_settled, doubts);
  if (synced.complete) log.recovery_point = std::max(log.recovery_point, synced.upto);
  co_return synced.complete;
}

}  // namespace

std::unexpected<Error> sync_error(const LogState& log, std::string_view path, rt::IoError cause) {
  return log.outage().sync_error(path, cause);
}

rt::Task<Result<void>> remove_if_there(rt::Disk& disk, std::string path) {
  const auto removed = co_await disk.remove(path);
  if (!removed && removed.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("remove", path, removed.error());
  }
  co_return Result<void>();
}

bool tell_if_left(rt::Loop& loop, std::string_view path, const rt::IoResult<void>& removed) {
  if (removed || removed.error().code == rt::IoErrorCode::kNotFound) return false;
  LOG_WARN(loop.log(), "storage", "cannot remove {path}: {error}", path,
           removed.error().to_string());
  return true;
}

void doubt_names(LogState& log) {
  ++log.name_doubts;
  ++log.names_version;
}

std::string partition_metadata_text(const base::TopicId& id) {
  return "version: 0\ntopic_id: " + id.to_string();
}

std::optional<base::TopicId> parse_partition_metadata(std::string_view text) {
  constexpr std::string_view kVersionKey = "version: ";
  constexpr std::string_view kTopicIdKey = "topic_id: ";
  std::string_view version = take_line(text);
  if (!version.starts_with(kVersionKey)) return std::nullopt;
  if (parse_number<std::int32_t>(version.substr(kVersionKey.size())).value_or(-1) < 0) {
    return std::nullopt;
  }
  std::string_view id = take_line(text);
  if (!id.starts_with(kTopicIdKey)) return std::nullopt;
  const auto parsed = base::Uuid::parse(base::trim(id.substr(kTopicIdKey.size()), kFileBlanks));
  if (!parsed.has_value() || parsed->is_zero()) return std::nullopt;
  return base::TopicId(*parsed);
}

bool may_be_id(const base::TopicId& found, const base::TopicId& wanted) {
  const std::string there = found.to_string();
  const std::string ours = wanted.to_string();
  std::size_t different = 0;
  for (std::size_t i = 0; i < ours.size(); ++i) different += there[i] == ours[i] ? 0 : 1;
  return different <= 1;
}

rt::Task<Result<base::TopicId>> read_topic_id(rt::Disk& disk, std::string directory) {
  const std::string path = directory + "/" + std::string(kPartitionMetadataName);
  const auto content = co_await rt::read_file(disk, path);
  if (!content && content.error().code == rt::IoErrorCode::kNotFound) co_return base::TopicId();
  if (!content) co_return io_error("read", path, content.error());
  co_return parse_partition_metadata(content->text()).value_or(base::TopicId());
}

rt::Task<Result<bool>> has_segments(rt::Disk* disk, std::string path) {
  const auto entries = co_await disk->list(path);
  if (!entries) co_return io_error("list", path, entries.error());
  co_return std::ranges::any_of(
      *entries, [](const rt::DirectoryEntry& entry) { return entry.name.ends_with(kLogSuffix); });
}

rt::Task<Result<void>> make_directory_anew(LogState* log) {
  CO_TRY(co_await create_directory(*log));
  CO_TRY(co_await sync_metadata(*log));
  co_return co_await sync_names(*log, true);
}

bool files_ready(const LogState& log) {
  bool first_is_open = true;
  for (auto at = log.segments.rbegin(); at != log.segments.rend(); ++at) {
    if ((*at)->written == (*at)->size && (*at)->exists) break;
    if ((*at)->written == (*at)->size) continue;
    if (!(*at)->exists) return false;
    first_is_open = (*at)->file != nullptr;
  }
  return first_is_open;
}

rt::Task<Result<void>> open_for_append(LogState& log) {
  if (!log.directory_exists) CO_TRY(co_await create_directory(log));
  CO_TRY(co_await write_deferred(&log));
  CO_TRY(co_await settle_end(log));
  CO_TRY(co_await cut_filled_rolled(log));
  const auto segments = log.segments;  // The list may grow while a file is opened.
  SegmentRef first;
  for (const SegmentRef& segment : segments) {
    if (segment->written == segment->size) continue;
    if (first == nullptr) first = segment;
    if (!segment->exists) CO_TRY(co_await open_segment(log, segment));
  }
  // Last, since there may be more of them than can be open at one time.
  if (first != nullptr) CO_TRY(co_await open_segment(log, first));
  co_return Result<void>();
}

rt::Task<Result<rt::FileRef>> open_segment(LogState& log, SegmentRef segment) {
  StoreState& store = *log.store;
  // Each file that is opened may push another one out.
  while (segment->file == nullptr && store.files_closing >= store.options.logs_at_once_max) {
    co_await store.file_closed.wait();
  }
  // Of two that make the file the second might empty it after the first has written to it.
  while (segment->creating && segment->file == nullptr) co_await log.changed.wait();
  if (segment->file != nullptr) {
    log.store->open_files.touch(*segment);
    co_return segment->file;
  }
  const std::string path = log.file_path(segment->base_offset, kLogSuffix);
  const bool create = !segment->exists;
  const auto mode = create ? rt::OpenMode::kCreateTruncate : rt::OpenMode::kReadWrite;
  segment->creating = create;
  const std::uint8_t copies = segment->copies;
  auto file = co_await disk_of(log).open(path, mode);
  if (copies != segment->copies) co_return co_await open_segment(log, segment);
  segment->creating = false;
  if (create) log.wake();
  if (!file && file.error().code == rt::IoErrorCode::kNotFound && !create && !segment->deleted) {
    store.scope.spawn(look_for_removed(&log, std::make_unique<UseOfLog>(log)));
  }
  if (!file) co_return io_error(create ? "create" : "open", path, file.error());
  if (segment->deleted) co_return error(ErrorCode::kKafkaStorageError, path + " was deleted");
  if (create && !segment->exists) {
    segment->exists = true;
    ++log.names_version;
  }
  if (segment->file == nullptr) log.store->open_files.add(*segment, *file, log.outage());
  co_return std::move(*file);
}

// A direct write makes nothing durable but itself, so what is before it must be. Small logs stay as
// long as what was appended to them, unless they defer.
bool can_write_directly(const LogState& log, const Segment& segment) {
  if (log.is_metadata || log.readers_behind()) return false;
  if (segment.direct_refused || segment.synced < segment.written) return false;
  return log.has_deferred() || segment.written >= space_ahead_from(log);
}

void note_write(LogState& log, const SegmentRef& segment, const rt::FileRef& file,
                const FinishedWrite& write) {
  using Kind = rt::DiskOperation::Kind;
  if (write.kind == Kind::kDirectWrite) {
    ASSERT(segment->synced == segment->written);
    segment->direct_refused = !write.went_directly;
  }
  segment->written = write.end_position;
  log.written_end = write.end_offset;
  if (write.went_directly) {
    note_filled_block(*segment);
    log.store->page_window.skip(*segment, segment->written);
    log.store->loop->mark("written past the page cache");
  }
  if (write.kind != Kind::kWrite) {
    note_synced(log, segment, segment->written);
  } else if (segment->file == nullptr) {
    // It was closed while this write was under way, which no sync has covered.
    log.store->sync_and_close(file, log.outage());
  }
}

void note_synced(LogState& log, const SegmentRef& segment, std::uint64_t upto) {
  const std::uint64_t before = std::exchange(segment->synced, std::max(segment->synced, upto));
  if (log.is_metadata) return;
  log.committer->count_synced(segment->synced - before);
  log.store->page_window.synced(segment, log.readers_behind());
  log.store->forget_pages();
}

rt::Task<Result<void>> sync_directory_of(LogState& log) {
  const auto synced = co_await disk_of(log).sync_directory(log.path);
  if (!synced) co_return sync_error(log, log.path, synced.error());
  co_return Result<void>();
}

rt::Task<Result<void>> sync_files(LogState& log, std::vector<rt::FileRef> files) {
  DiskBatch syncs(disk_of(log));
  for (const rt::FileRef& file : files) syncs.add_sync(file);
  co_await syncs.run();
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (const auto& synced = syncs.result(i); !synced) {
      co_return sync_error(log, files[i]->path(), synced.error());
    }
  }
  co_return Result<void>();
}

rt::Task<Result<void>> sync_log(LogState& log, std::vector<rt::FileRef> also) {
  if (log.has_deferred()) CO_TRY(co_await write_deferred(&log));
  co_return co_await sync_written(&log, std::move(also));
}

rt::Task<Result<void>> sync_written(LogState* of, std::vector<rt::FileRef> also) {
  LogState& log = *of;
  const PendingSyncs::Sync sync(log.store->syncs);
  // Beside its segments a log has something new now and then; when thousands do at one time, their
  // files are not all open at once.
  const bool more = !epochs_are_saved(log) || log.name_doubts != log.name_doubts_settled;
  if (more) co_await log.store->settling.acquire(1);
  auto complete = co_await sync_everything(log, std::move(also));
  if (more) log.store->settling.release(1);
  if (!CO_TRY(std::move(complete))) co_return co_await sync_written(&log);
  co_return Result<void>();
}

rt::Task<Result<void>> settle_end(LogState& log) {
  if (!log.end_doubted) co_return Result<void>();
  std::vector<rt::FileRef> last;
  for (auto at = log.segments.rbegin(); at != log.segments.rend(); ++at) {
    if (!(*at)->exists) continue;  // Rolled since.
    last.push_back(CO_TRY(co_await open_segment(log, *at)));
    break;
  }
  CO_TRY(co_await sync_log(log, std::move(last)));
  log.end_doubted = false;
  co_return Result<void>();
}

rt::Task<Result<void>> write_epochs(LogState& log) {
  if (!log.directory_exists || log.epochs_saved == log.epochs_version) co_return Result<void>();
  auto guard = co_await log.epochs_mutex.lock();
  const std::uint64_t version = log.epochs_version;
  if (log.epochs_saved == version) co_return Result<void>();
  const std::string path = log.path + "/" + std::string(kLeaderEpochName);
  const auto written = co_await rt::replace_file(
      disk_of(log), path,
      base::SharedBytes::copy_of(logstate::encode_leader_epochs(log.epochs.entries())));
  if (!written) co_return io_error("write", path, written.error());
  ++log.names_version;
  log.epochs_saved = version;
  co_return Result<void>();
}

// --- Producer snapshots -------------------------------------------------------------------------

rt::Task<Result<void>> write_producer_snapshot(LogState& log, base::Offset offset,
                                               base::SharedBytes content,
                                               std::vector<rt::FileRef>& to_sync) {
  const std::string path = log.file_path(offset, kProducerSnapshotSuffix);
  auto file = co_await disk_of(log).open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return io_error("create", path, file.error());
  const auto written = co_await disk_of(log).write_at(*file, 0, content.span());
  if (!written) co_return io_error("write", path, written.error());
  to_sync.push_back(std::move(*file));
  ++log.names_version;
  note_producer_snapshot(log, offset);
  log.unsynced_snapshot = base::kNoOffset;
  co_return Result<void>();
}

void note_producer_snapshot(LogState& log, base::Offset offset) {
  log.unsynced_snapshot = offset;
  const auto at = std::ranges::lower_bound(log.producer_snapshots, offset);
  if (at != log.producer_snapshots.end() && *at == offset) return;
  log.producer_snapshots.insert(at, offset);
}

rt::Task<> remove_producer_snapshots(LogState& log, base::Offset from, base::Offset upto) {
  std::vector<base::Offset> going;
  std::erase_if(log.producer_snapshots, [&](base::Offset offset) {
    const bool goes = offset >= from && offset < upto;
    if (goes) going.push_back(offset);
    return goes;
  });
  for (const base::Offset offset : going) {
    const std::string path = log.file_path(offset, kProducerSnapshotSuffix);
    const auto removed = co_await disk_of(log).remove(path);
    tell_if_left(*log.store->loop, path, removed);
  }
}

}  // namespace moldau::storage::internal
