#include "storage/internal/cleaner/segment_swap.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// Renames a segment's files from one ending to another; which there were is in `renamed`.
rt::Task<Result<void>> change_suffix(LogState& log, base::Offset base, std::string from,
                                     std::string to, std::vector<std::string>* renamed = nullptr) {
  for (const std::string_view suffix : kSegmentSuffixes) {
    const std::string path = log.file_path(base, suffix);
    const auto moved = co_await disk_of(log).rename(path + from, path + to);
    if (!moved && moved.error().code == rt::IoErrorCode::kNotFound) continue;
    if (!moved) co_return io_error("rename", path + from, moved.error());
    if (renamed != nullptr) renamed->push_back(path + to);
  }
  co_return Result<void>();
}

// False when the log has been changed since `old` was read: a truncation may have cut the last of
// them and left it where it was.
bool still_there(const LogState& log, const std::vector<SegmentRef>& old,
                 std::uint64_t truncations) {
  if (log.failed() || log.closing() || log.changing_past()) return false;
  if (log.truncations != truncations) return false;
  const auto first = std::ranges::find(log.segments, old.front());
  if (std::distance(first, log.segments.end()) <= std::ssize(old)) return false;
  return std::equal(old.begin(), old.end(), first);
}

// Memory first: who looks from now on sees the new segment, whose file is open, and not what the
// tail cache has of the old ones.
void exchange(LogState& log, const std::vector<SegmentRef>& old, const SegmentRef& fresh) {
  const auto first = std::ranges::find(log.segments, old.front());
  *first = fresh;
  const auto next = log.segments.erase(first + 1, first + std::ssize(old));
  log.tail_cache().drop_below(log, (*next)->base_offset);
  for (const SegmentRef& segment : old) {
    segment->deleted = true;
    log.store->open_files.close(*segment);
  }
  log.forget_positions();
  ++log.replacements;
}

rt::Task<Result<void>> take_place(LogState& log, std::vector<SegmentRef> old, SegmentRef fresh) {
  std::vector<std::string> retired;
  for (const SegmentRef& segment : old) {
    CO_TRY(co_await change_suffix(log, segment->base_offset, "", std::string(kDeletedSuffix),
                                  &retired));
  }
  CO_TRY(co_await sync_directory_of(log));
  CO_TRY(co_await change_suffix(log, fresh->base_offset, std::string(kSwapSuffix), ""));
  CO_TRY(co_await sync_directory_of(log));
  delete_files_later(log, std::move(retired));
  // Snapshots at the beginning of segments that are no more.
  for (std::size_t i = 1; i < old.size(); ++i) {
    co_await remove_producer_snapshots(log, old[i]->base_offset, old[i]->base_offset + 1);
  }
  co_return Result<void>();
}

rt::Task<Result<void>> write_synced(LogState* log, std::string path, base::SharedBytes content) {
  const auto file = co_await disk_of(*log).open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return io_error("create", path, file.error());
  const auto written = co_await disk_of(*log).write_at(*file, 0, content.span());
  if (!written) co_return io_error("write", path, written.error());
  const auto synced = co_await disk_of(*log).sync(*file);
  if (!synced) co_return sync_error(*log, path, synced.error());
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<void>> finish_replacement(LogState* log, SegmentRef fresh, rt::FileRef file,
                                          std::vector<logstate::AbortedTxn> txns) {
  Segment& segment = *fresh;
  const auto name = [&](std::string_view suffix) {
    return log->file_path(segment.base_offset, suffix) + std::string(kCleanedSuffix);
  };
  segment.index.finish();
  CO_TRY(co_await write_synced(log, name(kOffsetIndexSuffix),
                               encode_offset_entries(segment.index.offsets())));
  CO_TRY(co_await write_synced(log, name(kTimeIndexSuffix),
                               encode_time_entries(segment.index.times())));
  segment.has_txn_index = segment.has_txn_index || !txns.empty();
  if (segment.has_txn_index) {
    CO_TRY(co_await write_synced(log, name(kTxnIndexSuffix), encode_txn_index(txns)));
  }
  if (!base::planted(base::PlantedBug::kCleanedNotSynced)) {
    const auto synced = co_await disk_of(*log).sync(file);
    if (!synced) co_return sync_error(*log, file->path(), synced.error());
  }
  segment.written = segment.size;
  segment.synced = segment.size;
  segment.exists = true;
  segment.index_loaded = true;
  segment.offsets_saved = segment.index.offset_count();
  segment.times_saved = segment.index.time_count();
  segment.largest_known = true;
  segment.largest_timestamp = segment.index.max_timestamp();
  segment.largest_timestamp_offset = segment.index.max_timestamp_offset();
  co_return Result<void>();
}

rt::Task<> discard_cleaned(LogState& log, base::Offset base) {
  // The .swap files first: without the .cleaned ones they would count.
  for (const std::string_view stage : {kSwapSuffix, kCleanedSuffix}) {
    for (const std::string_view suffix : kSegmentSuffixes) {
      const std::string path = log.file_path(base, suffix) + std::string(stage);
      const auto removed = co_await disk_of(log).remove(path);
      if (tell_if_left(*log.store->loop, path, removed)) co_return;  // The next start does it.
    }
    const auto synced = co_await sync_directory_of(log);
    if (!synced) co_return;
  }
}

rt::Task<Result<bool>> replace_segments(LogState& log, std::vector<SegmentRef> old,
                                        SegmentRef fresh, std::uint64_t truncations,
                                        std::optional<Removal> removal) {
  const base::Offset base = fresh->base_offset;
  CO_TRY(co_await sync_directory_of(log));
  while (!may_replace(log) && !log.failed()) co_await log.changed.wait();
  const Replacing replacing(log);
  co_await log.gate.enter();
  const Gate::Pass pass(log.gate);
  const Result<RemovalPass> allowed = removal ? log.log->begin_removal(*removal) : RemovalPass();
  if (!allowed || !still_there(log, old, truncations)) {
    co_await discard_cleaned(log, base);
    co_return false;
  }
  auto decided =
      co_await change_suffix(log, base, std::string(kCleanedSuffix), std::string(kSwapSuffix));
  if (decided) decided = co_await sync_directory_of(log);
  if (!decided) {
    // Nobody knows which names are on the disk: the next start finds out.
    log.fail(decided.error());
    co_return std::unexpected(decided.error());
  }
  fresh->creating = true;  // Nobody opens it by its name yet.
  exchange(log, old, fresh);
  const auto done = co_await take_place(log, old, fresh);
  fresh->creating = false;
  if (!done) {
    log.fail(done.error());
    co_return std::unexpected(done.error());
  }
  log.store->loop->mark("segments replaced");
  co_return true;
}

// --- At a start ---------------------------------------------------------------------------------

namespace {

struct Leftover {
  std::string name;
  base::Offset base{0};
};

// The files of segments whose names end in `stage` ("" for those in their place).
std::vector<Leftover> files_of_stage(const std::vector<rt::DirectoryEntry>& entries,
                                     std::string_view stage) {
  std::vector<Leftover> files;
  for (const auto& entry : entries) {
    for (const std::string_view suffix : kSegmentSuffixes) {
      const auto base = offset_of_file(entry.name, std::string(suffix) + std::string(stage));
      if (base.has_value()) files.push_back({.name = entry.name, .base = *base});
    }
  }
  return files;
}

rt::Task<Result<void>> remove_files(LogState& log, std::vector<Leftover> files) {
  if (files.empty()) co_return Result<void>();
  for (const Leftover& file : files) {
    const std::string path = log.path + "/" + file.name;
    const auto removed = co_await disk_of(log).remove(path);
    if (!removed) co_return io_error("remove", path, removed.error());
  }
  co_return co_await sync_directory_of(log);
}

class FindEnd final : public BatchVisitor {
 public:
  explicit FindEnd(base::Offset start) : end_(start) {}
  bool visit(const ScannedBatch& batch) override {
    end_ = batch.header.next_offset();
    return true;
  }
  [[nodiscard]] base::Offset end() const { return end_; }

 private:
  base::Offset end_;
};

// Where the batches of a segment file end.
rt::Task<Result<base::Offset>> end_of_file(LogState& log, Leftover leftover) {
  const std::string path = log.path + "/" + leftover.name;
  const auto file = co_await disk_of(log).open(path, rt::OpenMode::kReadWrite);
  if (!file) co_return io_error("open", path, file.error());
  const auto size = co_await disk_of(log).size(*file);
  if (!size) co_return io_error("look at", path, size.error());
  FindEnd find(leftover.base);
  const ScanEnd end = CO_TRY(co_await scan_segment(
      *log.store->loop, *file,
      {.from = 0, .upto = *size, .crc_from = kNoCrc, .offset_min = leftover.base}, find));
  if (!end.fault.empty()) {
    co_return error(ErrorCode::kCorruptMessage,
                    path + ", which compaction wrote, is damaged at byte " +
                        std::to_string(end.position) + " (" + end.fault +
                        "); restore the file or delete the replica");
  }
  co_return find.end();
}

// The segments that the new ones were made from, as far as they are still in their place.
rt::Task<Result<void>> remove_replaced(LogState& log, std::vector<Leftover> swapped,
                                       std::vector<Leftover> in_place) {
  base::Offset from(std::numeric_limits<std::int64_t>::max());
  base::Offset upto(0);
  for (const Leftover& file : swapped) {
    if (!file.name.ends_with(std::string(kLogSuffix) + std::string(kSwapSuffix))) continue;
    from = std::min(from, file.base);
    upto = std::max({upto, file.base + 1, CO_TRY(co_await end_of_file(log, file))});
  }
  std::erase_if(in_place,
                [&](const Leftover& file) { return file.base < from || file.base >= upto; });
  co_return co_await remove_files(log, std::move(in_place));
}

}  // namespace

bool is_of_replacement(std::string_view name) {
  return name.ends_with(kCleanedSuffix) || name.ends_with(kSwapSuffix);
}

rt::Task<Result<void>> settle_replacements(LogState& log) {
  const auto entries = co_await disk_of(log).list(log.path);
  if (!entries) co_return io_error("list", log.path, entries.error());
  const std::vector<Leftover> cleaned = files_of_stage(*entries, kCleanedSuffix);
  std::vector<Leftover> swapped = files_of_stage(*entries, kSwapSuffix);
  if (!cleaned.empty()) {
    // Not all of them had become .swap, so that it was not decided. Kafka's rule, which also fits
    // a segment that it was splitting.
    const base::Offset first = std::ranges::min(cleaned, {}, &Leftover::base).base;
    const auto undecided =
        std::ranges::partition(swapped, [&](const Leftover& file) { return file.base < first; });
    CO_TRY(co_await remove_files(log, {undecided.begin(), undecided.end()}));
    swapped.erase(undecided.begin(), undecided.end());
    CO_TRY(co_await remove_files(log, cleaned));
    log.store->loop->mark("compaction taken back");
  }
  if (swapped.empty()) co_return Result<void>();
  CO_TRY(co_await remove_replaced(log, swapped, files_of_stage(*entries, "")));
  for (const Leftover& file : swapped) {
    const std::string path = log.path + "/" + file.name;
    const std::string target = path.substr(0, path.size() - kSwapSuffix.size());
    const auto renamed = co_await disk_of(log).rename(path, target);
    if (!renamed) co_return io_error("rename", path, renamed.error());
  }
  log.store->loop->mark("compaction ended at a start");
  co_return co_await sync_directory_of(log);
}

}  // namespace moldau::storage::internal
