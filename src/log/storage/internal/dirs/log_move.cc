#include "storage/internal/dirs/log_move.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/result.h"
#include "logstate/leader_epoch_cache.h"
#include "rt/random.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/log_append.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/note_files.h"
#include "storage/internal/log/tier_basis.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/own_file.h"
#include "storage/internal/pace.h"
#include "storage/internal/recovery/damage.h"
#include "storage/internal/recovery/log_loader.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kCopyBytes = std::size_t{1} << 20;
// So much may be left to copy while the log stands still: some 10 ms.
constexpr std::uint64_t kRestBytesMax = std::uint64_t{4} << 20;
constexpr std::size_t kRestSegmentsMax = 8;

}  // namespace

// --- Errors -------------------------------------------------------------------------------------

// Whoever gets the error takes it for one of the log's own directory, unless an outage is in it.
std::unexpected<Error> LogMove::failed_there(std::string_view what, const std::string& path,
                                             const rt::IoError& cause) const {
  return std::unexpected(target().outage().checked<void>(io_error(what, path, cause)).error());
}

std::unexpected<Error> LogMove::not_synced_there(const std::string& path,
                                                 const rt::IoError& cause) const {
  Outage& outage = target().outage();
  return std::unexpected(outage.checked<void>(outage.sync_error(path, cause)).error());
}

// --- Copying ------------------------------------------------------------------------------------

void LogMove::end(bool goes_on_later) {
  goes_on_later_ = goes_on_later;
  stop_.request_stop();
}

rt::Task<Result<void>> LogMove::begin() {
  LogState& log = *log_;
  co_await remove_files();
  copied_.clear();
  snapshots_.clear();
  others_.clear();
  bytes_ = 0;
  truncations_ = log.truncations;
  path_ = target().path() + "/" +
          suffixed_directory_name(log.partition, rt::random_uuid(*log.store->loop), "-future");
  const auto made = co_await disk_of(log).make_directories(path_);
  if (!made) co_return failed_there("create", path_, made.error());
  CO_TRY(co_await write_small(std::string(kPartitionMetadataName),
                              base::SharedBytes::copy_of(partition_metadata_text(log.topic_id))));
  const auto synced = co_await disk_of(log).sync_directory(target().path());
  if (!synced) co_return not_synced_there(target().path(), synced.error());
  co_return Result<void>();
}

Result<void> LogMove::check_space() const {
  if (to_->space().has(log_->size_bytes(), SpaceUse::kOptional)) return {};
  return to_->space().refusal(target().path());
}

bool LogMove::is_copied(const SegmentRef& segment) const {
  const auto at = copied_.find(segment->base_offset);
  return at != copied_.end() && at->second == segment->found_whole;
}

std::vector<SegmentRef> LogMove::segments_left() const {
  std::vector<SegmentRef> left;
  for (const SegmentRef& segment : log_->segments) {
    if (segment->exists && !is_copied(segment)) left.push_back(segment);
  }
  return left;
}

// A log that is written to faster than one segment after the other is copied has to come to an end,
// too.
bool LogMove::is_little_left(std::uint64_t factor) const {
  const std::vector<SegmentRef> left = segments_left();
  std::uint64_t bytes = 0;
  for (const SegmentRef& segment : left) bytes += segment->size;
  return bytes <= factor * kRestBytesMax && left.size() <= factor * kRestSegmentsMax;
}

base::Offset LogMove::copied_upto() const {
  for (const SegmentRef& segment : log_->segments) {
    if (!is_copied(segment)) return segment->base_offset;
  }
  return log_->log_start;
}

rt::Task<Result<void>> LogMove::catch_up() {
  LogState& log = *log_;
  while (!ended()) {
    if (log.failed()) co_return std::unexpected(*log.failure);
    if (truncations_ != log.truncations) {
      CO_TRY(co_await begin());
    } else if (is_little_left(1)) {
      co_return co_await copy_others();
    } else if (const auto left = segments_left(); log.is_finished(left.front())) {
      const SegmentRef segment = left.front();
      const auto whole = segment->found_whole;
      const auto copied = co_await copy_segment(segment);
      const bool changes = segment->deleted || log.mending || whole != segment->found_whole;
      if (truncations_ == log.truncations && !changes) CO_TRY(copied);
    } else if (!log.rolled.empty()) {
      start_maintenance(log);
      co_await log.changed.wait(token());
    } else if (log.changing_past()) {
      co_await log.changed.wait(token());
    } else {
      roll_to(log, log.end);
      start_maintenance(log);
    }
  }
  co_return Result<void>();
}

rt::Task<Result<void>> LogMove::copy_segment(SegmentRef segment) {
  const auto whole = segment->found_whole;
  CO_TRY(co_await copy_batches(segment, segment->size));
  for (const std::string_view suffix : {kOffsetIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
    CO_TRY(co_await copy_small(file_name(segment->base_offset, suffix)));
  }
  CO_TRY(co_await copy_snapshots());
  if (!ended()) copied_.insert_or_assign(segment->base_offset, whole);
  co_return Result<void>();
}

rt::Task<Result<void>> LogMove::copy_batches(SegmentRef segment, std::uint64_t upto) {
  ASSERT(log_->deferred.segment != segment);
  const auto file = CO_TRY(co_await open_segment(*log_, segment));
  const auto copy = co_await copy_bytes(file, upto, file_name(segment->base_offset, kLogSuffix));
  if (!copy && copy.error().code == ErrorCode::kCorruptMessage) log_->damaged = segment;
  CO_TRY(copy);
  if (!ended()) CO_TRY(co_await check_batches(segment, *copy, upto));
  co_return co_await settle(*copy, upto);
}

// The old files are about to go, and nobody may have read there for years. The copy is looked at
// while the page cache has it.
rt::Task<Result<void>> LogMove::check_batches(SegmentRef segment, rt::FileRef copy,
                                              std::uint64_t upto) {
  LogState& log = *log_;
  if (damage_stays_.contains(segment->base_offset)) co_return Result<void>();
  const Segment* next = log.segment_after(segment);
  const base::Offset limit = next == nullptr ? log.written_end : next->base_offset;
  const auto ranges = target().outage().checked(co_await find_damage(
      *log.store->loop, std::move(copy),
      {.bytes = upto, .base = segment->base_offset, .limit = limit, .durable = limit}));
  CO_TRY(ranges);
  // What was truncated meanwhile is copied anew.
  if (ranges->empty() || truncations_ != log.truncations) co_return Result<void>();
  co_return note_damage(log, segment, ranges->front().position, ranges->front().fault);
}

rt::Task<bool> LogMove::goes_on_after(Error error) {
  LogState& log = *log_;
  const SegmentRef segment = log.damaged;
  if (std::exchange(mended_, segment) != segment) mending_ = Mending(log);
  if (co_await mending_.helps(error.code)) co_return true;
  const bool is_damage = error.code == ErrorCode::kCorruptMessage && segment != nullptr;
  if (!is_damage || log.failed() || !damage_stays_.insert(segment->base_offset).second) {
    co_return false;
  }
  LOG_WARN(log.store->loop->log(), "storage", "{error}; it moves to {directory} as it is",
           error.message, target().path());
  co_return true;
}

// Damaged bytes that an operator may still want, and the generation.
rt::Task<Result<void>> LogMove::copy_others() {
  rt::Disk& disk = disk_of(*log_);
  if (!log_->directory_exists) co_return Result<void>();
  const auto entries = co_await disk.list(log_->path);
  if (!entries) co_return io_error("list", log_->path, entries.error());
  for (const rt::DirectoryEntry& entry : *entries) {
    const bool goes_along =
        entry.name.ends_with(kDamagedSuffix) || NoteFiles::is_copied_by_move(entry.name);
    if (!goes_along || !others_.insert(entry.name).second) continue;
    const std::string path = log_->path + "/" + entry.name;
    const auto file = co_await disk.open(path, rt::OpenMode::kRead);
    if (!file) co_return io_error("open", path, file.error());
    const auto size = co_await disk.size(*file);
    if (!size) co_return io_error("look at", path, size.error());
    const auto copy = CO_TRY(co_await copy_bytes(*file, *size, entry.name));
    CO_TRY(co_await settle(copy, *size));
  }
  co_return Result<void>();
}

rt::Task<Result<rt::FileRef>> LogMove::copy_bytes(rt::FileRef from, std::uint64_t upto,
                                                  std::string name) {
  rt::Disk& disk = disk_of(*log_);
  SpaceBudget& space = to_->space();
  const std::string path = path_ + "/" + name;
  const auto file = co_await disk.open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return failed_there("create", path, file.error());
  for (std::uint64_t position = 0; position < upto && !ended();) {
    const auto size =
        static_cast<std::size_t>(std::min<std::uint64_t>(kCopyBytes, upto - position));
    base::ByteBuffer buffer(size);
    const auto count = co_await disk.read_at(from, position, buffer.extend(size));
    if (!count) co_return io_error("read", from->path(), count.error());
    if (*count < size) {
      co_return error(ErrorCode::kCorruptMessage,
                      "log file " + from->path() + " ends before byte " + std::to_string(upto));
    }
    if (!space.take(size, SpaceUse::kOptional)) co_return space.refusal(target().path());
    const auto written = co_await disk.write_at(*file, position, buffer.span());
    space.settle(size);
    if (!written) co_return failed_there("write", path, written.error());
    position += size;
    bytes_ += size;
    if (!stands_still_) co_await pace(size);
  }
  co_return *file;
}

rt::Task<Result<void>> LogMove::settle(rt::FileRef copy, std::uint64_t upto) {
  const auto synced = co_await disk_of(*log_).sync(copy);
  if (!synced) co_return not_synced_there(copy->path(), synced.error());
  co_await disk_of(*log_).forget(copy, 0, upto);
  co_return Result<void>();
}

rt::Task<> LogMove::pace(std::size_t bytes) {
  const StoreState& store = *log_->store;
  const std::size_t sharing = std::max<std::size_t>(store.move_rate->copying, 1);
  co_await internal::pace(*store.loop, store.move_rate->bytes_per_second, bytes * sharing, token(),
                          [this] { return ended(); });
}

rt::Task<Result<void>> LogMove::copy_snapshots() {
  const auto offsets = log_->producer_snapshots;
  for (const base::Offset offset : offsets) {
    if (snapshots_.contains(offset)) continue;
    CO_TRY(co_await copy_small(file_name(offset, kProducerSnapshotSuffix)));
    snapshots_.insert(offset);
  }
  co_return Result<void>();
}

rt::Task<Result<void>> LogMove::copy_small(std::string name) {
  const std::string path = log_->path + "/" + name;
  auto content = co_await read_own_file(disk_of(*log_), path);
  if (!content && content.error().code == rt::IoErrorCode::kNotFound) co_return Result<void>();
  if (!content) co_return io_error("read", path, content.error());
  co_return co_await write_small(std::move(name), std::move(*content));
}

rt::Task<Result<void>> LogMove::write_small(std::string name, base::SharedBytes content) {
  const std::string path = path_ + "/" + name;
  const auto written = co_await rt::write_file_atomically(disk_of(*log_), path, std::move(content));
  if (!written) co_return failed_there("write", path, written.error());
  co_return Result<void>();
}

// --- The end ------------------------------------------------------------------------------------

rt::Task<Result<std::unique_ptr<LogState>>> LogMove::finish() {
  LogState& log = *log_;
  while (!log.failed() && log.changing_past()) co_await log.changed.wait();
  if (log.failed()) co_return std::unexpected(*log.failure);
  if (log.closing()) co_return error(ErrorCode::kKafkaStorageError, log.path + " is being closed");
  log.step(LogEvent::kMoveFinishes);
  while (!log.failed() && (log.maintaining || log.moving_start > 0)) co_await log.changed.wait();
  co_await log.gate.close();
  stands_still_ = true;
  if (log.failed()) co_return std::unexpected(*log.failure);
  CO_TRY(co_await write_deferred(&log));
  if (!log.segments.empty() && !log.has_unwritten()) {
    // The last one's name may be all that says where the log ends.
    CO_TRY(co_await open_for_append(log));
    CO_TRY(co_await open_segment(log, log.segments.back()));
  }
  // It went on while others finished what they did to it.
  if (truncations_ != log.truncations || !is_little_left(2)) co_return nullptr;
  std::vector<SegmentRef> left = segments_left();
  // What is not written goes to the copy from memory, which begins its own segments for it.
  if (log.has_unwritten()) {
    std::erase_if(left, [](const SegmentRef& segment) { return segment->written == 0; });
  }
  CO_TRY(co_await finish_rolled(log));
  if (has_unsaved_aborts(log)) CO_TRY(co_await sync_log(log));
  for (const SegmentRef& segment : left) {
    CO_TRY(co_await (log.is_finished(segment) ? copy_segment(segment) : copy_active(segment)));
  }
  CO_TRY(co_await copy_rest());
  // A crash may leave both, and the journal may say that the old one counts no more.
  CO_TRY(co_await sync_log(log));
  if (ended()) co_return nullptr;
  co_return co_await load();
}

// Its index is in memory for the most part. An empty one makes the loader look at the batches.
rt::Task<Result<void>> LogMove::copy_active(SegmentRef segment) {
  const base::Offset base = segment->base_offset;
  CO_TRY(co_await copy_batches(segment, segment->written));
  CO_TRY(co_await write_small(file_name(base, kOffsetIndexSuffix), {}));
  CO_TRY(co_await write_small(file_name(base, kTimeIndexSuffix), {}));
  co_return co_await copy_small(file_name(base, kTxnIndexSuffix));
}

rt::Task<Result<void>> LogMove::copy_rest() {
  LogState& log = *log_;
  CO_TRY(co_await copy_snapshots());
  CO_TRY(co_await copy_others());
  // Only now, since this note changes its name.
  if (log.compaction.purge_note() > base::Offset(0)) {
    CO_TRY(co_await write_small(
        NoteFiles::name_of({NoteKind::kPurged, log.compaction.purge_note()}), {}));
  }
  CO_TRY(co_await write_small(
      std::string(kLeaderEpochName),
      base::SharedBytes::copy_of(logstate::encode_leader_epochs(log.epochs.entries()))));
  if (log.tier != nullptr && log.tier->saved) {
    CO_TRY(co_await write_small(std::string(kTierNoteName),
                                base::SharedBytes::copy_of(tier_note_text(log.tier->note))));
    CO_TRY(co_await write_small(std::string(kTierBasisName),
                                base::SharedBytes::copy_of(tier_basis_text(log.tier->basis))));
  }
  CO_TRY(co_await remove_outdated());
  const auto synced = co_await disk_of(log).sync_directory(path_);
  if (!synced) co_return not_synced_there(path_, synced.error());
  co_return Result<void>();
}

// Segments that retention has taken since they were copied.
rt::Task<Result<void>> LogMove::remove_outdated() {
  const auto copied = copied_;
  for (const auto& [base, whole] : copied) {
    if (std::ranges::binary_search(log_->segments, base, {}, &Segment::base_offset)) continue;
    for (const std::string_view suffix : kSegmentSuffixes) {
      CO_TRY(target().outage().checked(
          co_await remove_if_there(disk_of(*log_), path_ + "/" + file_name(base, suffix))));
    }
    copied_.erase(base);
  }
  co_return Result<void>();
}

// Damage that keeps the copy from it is the log's, too.
rt::Task<Result<std::unique_ptr<LogState>>> LogMove::load() {
  LogState& log = *log_;
  auto copy =
      std::make_unique<LogState>(*log.store, *to_,
                                 LogSpec{.partition = log.partition,
                                         .topic_id = log.topic_id,
                                         .options = *log.options,
                                         .is_internal = log.space_use == SpaceUse::kInternal});
  copy->path = path_;
  copy->tier = log.tier;
  LogLoader loader(*copy, found_as_left(log), true);
  const auto loaded = target().outage().checked(co_await loader.load());
  if (loader.damage()) log.damaged = log.segment_for(loader.damage()->base);
  CO_TRY(loaded);
  co_await copy->gate.close();
  co_return std::move(copy);
}

rt::Task<Result<void>> LogMove::take_name(LogState& copy) {
  const std::string path = target().partition_path(copy.partition);
  const auto renamed = co_await disk_of(copy).rename(path_, path);
  if (!renamed) co_return failed_there("rename", path_, renamed.error());
  path_ = path;
  copy.path = path;
  // They were opened under other names.
  for (const SegmentRef& segment : copy.segments) copy.store->open_files.close(*segment);
  const auto synced = co_await disk_of(copy).sync_directory(target().path());
  if (!synced) co_return not_synced_there(target().path(), synced.error());
  co_return Result<void>();
}

void LogMove::let_go() {
  LogState& log = *log_;
  log.step(LogEvent::kMoveLetsGo);
  if (std::exchange(stands_still_, false)) log.gate.reopen();
  log.committer->resume(log);
  start_maintenance(log);
  log.wake();
}

rt::Task<> LogMove::remove_files() {
  const bool has_the_name = path_ == target().partition_path(log_->partition);
  if (path_.empty() || (goes_on_later_ && !has_the_name)) co_return;
  rt::Disk& disk = disk_of(*log_);
  // What a crash leaves of it must not look like the log.
  if (has_the_name) {
    const std::string away =
        target().path() + "/" +
        suffixed_directory_name(log_->partition, rt::random_uuid(*log_->store->loop), "-delete");
    if (co_await disk.rename(path_, away)) path_ = away;
    if (!co_await disk.sync_directory(target().path())) co_return;  // The next start tells.
  }
  const auto removed = co_await disk.remove_tree(path_);
  tell_if_left(*log_->store->loop, path_, removed);
}

rt::Task<Result<std::int64_t>> read_generation(rt::Disk& disk, std::string directory) {
  const std::vector<Note> notes = CO_TRY(co_await NoteFiles(disk, directory).list());
  std::int64_t generation = 0;
  for (const Note& note : notes) {
    if (note.kind == NoteKind::kGeneration) generation = std::max(generation, note.offset.value());
  }
  co_return generation;
}

rt::Task<Result<void>> raise_generation(LogState& log) {
  const std::int64_t generation = CO_TRY(co_await read_generation(disk_of(log), log.path)) + 1;
  const Note note{NoteKind::kGeneration, base::Offset(generation)};
  co_return co_await NoteFiles(log).create_durably(note);
}

Result<void> hand_over_unwritten(const LogState& log, LogState& copy) {
  const LogTail& tail = log.tail();
  for (std::uint64_t number = log.next_to_write; number < tail.end_number(); ++number) {
    const auto header = record::parse_header(tail.at(number).header.span());
    if (!header) return error(header.error());
    std::vector<record::StoredBatch> batches;
    batches.push_back({.header = *header, .body = tail.at(number).body});
    TRY(append_batches(copy, batches));
  }
  return {};
}

void drop_unwritten(LogState& log) {
  log.settle_pending(log.pending_bytes);
  log.tail_cache().drop_from(log, log.durable_end);
  log.next_to_write = log.tail().end_number();
}

}  // namespace moldau::storage::internal
