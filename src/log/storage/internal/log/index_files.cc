// The index files of a segment: saving, loading, rebuilding, and lookups that may need them.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/own_file.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// Entries of an active segment that stay in memory after they were saved.
constexpr std::size_t kEntriesKept = 1024;

// What the index files do not have yet.
struct UnsavedEntries {
  std::size_t offset_count = 0;  // with those that are saved
  std::size_t time_count = 0;
  base::SharedBytes offsets;
  base::SharedBytes times;
};

UnsavedEntries unsaved_entries(const Segment& segment) {
  const SegmentIndex& index = segment.index;
  return {.offset_count = index.offset_count(),
          .time_count = index.time_count(),
          .offsets = encode_offset_entries(index.offsets(),
                                           segment.offsets_saved - index.offsets_dropped()),
          .times = encode_time_entries(index.times(), segment.times_saved - index.times_dropped())};
}

void note_saved(Segment& segment, const UnsavedEntries& entries) {
  segment.offsets_saved = entries.offset_count;
  segment.times_saved = entries.time_count;
}

// Writes `entries` behind what the file has, which ends there.
rt::Task<Result<rt::FileRef>> finish_file(LogState& log, std::string path, std::uint64_t position,
                                          base::SharedBytes entries) {
  auto file = co_await disk_of(log).open(path, rt::OpenMode::kCreate);
  if (!file) co_return io_error("open", path, file.error());
  if (!entries.empty()) {
    const auto written = co_await disk_of(log).write_at(*file, position, entries.span());
    if (!written) co_return io_error("write", path, written.error());
  }
  const auto size = co_await disk_of(log).size(*file);
  if (!size) co_return io_error("look at", path, size.error());
  if (*size != position + entries.size()) {
    const auto cut = co_await disk_of(log).truncate(*file, position + entries.size());
    if (!cut) co_return io_error("truncate", path, cut.error());
  }
  co_return std::move(*file);
}

class IndexRebuild final : public BatchVisitor {
 public:
  IndexRebuild(SegmentIndex& index, std::uint64_t interval) : index_(&index), interval_(interval) {}
  bool visit(const ScannedBatch& batch) override {
    index_->add({.last_offset = batch.header.last_offset(),
                 .max_timestamp = batch.header.max_timestamp,
                 .position = batch.position,
                 .size = batch.size},
                interval_);
    return true;
  }

 private:
  SegmentIndex* index_;
  std::uint64_t interval_;
};

// Adds the batches in [from, upto) of the segment's file.
rt::Task<Result<void>> add_batches(LogState& log, SegmentRef segment, SegmentIndex& index,
                                   std::uint64_t from, std::uint64_t upto) {
  const rt::FileRef file = CO_TRY(co_await open_segment(log, segment));
  IndexRebuild rebuild(index, static_cast<std::uint64_t>(log.options->index_interval_bytes));
  const ScanEnd end = CO_TRY(co_await scan_segment(
      *log.store->loop, file,
      {.from = from, .upto = upto, .crc_from = kNoCrc, .offset_min = segment->base_offset},
      rebuild));
  if (!end.fault.empty()) co_return note_damage(log, segment, end.position, end.fault);
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<void>> rebuild_index(LogState& log, SegmentRef segment) {
  SegmentIndex index(segment->base_offset);
  CO_TRY(co_await add_batches(log, segment, index, 0, segment->written));
  index.finish();
  segment->index = std::move(index);
  segment->offsets_saved = 0;
  segment->times_saved = 0;
  segment->index_loaded = true;
  segment->index_dirty = true;
  log.store->loop->mark("index rebuilt");
  co_return Result<void>();
}

rt::Task<Result<void>> check_largest(LogState& log, SegmentRef segment) {
  if (segment->largest_checked || !log.is_finished(segment)) co_return Result<void>();
  const std::uint64_t truncations = log.truncations;
  const auto opened = co_await open_segment(log, segment);
  if (segment->deleted) co_return Result<void>();
  const rt::FileRef file = CO_TRY(opened);
  SegmentIndex index(segment->base_offset);
  IndexRebuild rebuild(index, UINT64_MAX);
  const ScanEnd end = CO_TRY(co_await scan_segment(
      *log.store->loop, file, {.upto = segment->written, .offset_min = segment->base_offset},
      rebuild));
  if (segment->deleted || truncations != log.truncations) co_return Result<void>();
  if (!end.fault.empty()) co_return note_damage(log, segment, end.position, end.fault);
  if (index.max_timestamp() < segment->largest_timestamp) {
    co_return note_damage(log, segment, segment->size, "no batch has the time of its time index");
  }
  segment->largest_checked = true;
  co_return Result<void>();
}

rt::Task<Result<void>> save_index(LogState& log, SegmentRef segment, rt::FileWrite last) {
  const UnsavedEntries entries =
      segment->index_loaded ? unsaved_entries(*segment) : UnsavedEntries();
  const bool any = !entries.offsets.empty() || !entries.times.empty();
  std::vector<rt::FileWrite> files;
  if (any) {
    files.push_back({.path = log.file_path(segment->base_offset, kOffsetIndexSuffix),
                     .position = segment->offsets_saved * kOffsetEntryBytes,
                     .bytes = entries.offsets});
    files.push_back({.path = log.file_path(segment->base_offset, kTimeIndexSuffix),
                     .position = segment->times_saved * kTimeEntryBytes,
                     .bytes = entries.times});
  }
  files.push_back(std::move(last));
  const std::uint64_t truncations = log.truncations;
  const auto written = co_await disk_of(log).write_files(std::move(files));
  if (!written)
    co_return io_error("write index and producer snapshot in", log.path, written.error());
  if (!any || truncations != log.truncations) co_return Result<void>();
  note_saved(*segment, entries);
  if (entries.offset_count > 2 * kEntriesKept && !log.options->pins_indexes) {
    segment->index.drop_oldest(kEntriesKept);
  }
  co_return Result<void>();
}

rt::Task<Result<void>> finish_index(LogState& log, SegmentRef segment,
                                    std::vector<rt::FileRef>& to_sync) {
  if (!segment->index_loaded) co_return Result<void>();
  SegmentIndex& index = segment->index;
  index.finish();
  const UnsavedEntries entries = unsaved_entries(*segment);
  const std::uint64_t truncations = log.truncations;
  to_sync.push_back(
      CO_TRY(co_await finish_file(log, log.file_path(segment->base_offset, kOffsetIndexSuffix),
                                  segment->offsets_saved * kOffsetEntryBytes, entries.offsets)));
  to_sync.push_back(
      CO_TRY(co_await finish_file(log, log.file_path(segment->base_offset, kTimeIndexSuffix),
                                  segment->times_saved * kTimeEntryBytes, entries.times)));
  if (truncations != log.truncations) co_return Result<void>();
  ++log.names_version;  // Before that the files may be lost: they are rebuilt.
  note_saved(*segment, entries);
  segment->index_dirty =
      index.offset_count() != entries.offset_count || index.time_count() != entries.time_count;
  co_return Result<void>();
}

rt::Task<Result<void>> load_index(LogState& log, SegmentRef segment) {
  if (segment->index_loaded) co_return Result<void>();
  const auto offsets_file =
      co_await read_own_file(disk_of(log), log.file_path(segment->base_offset, kOffsetIndexSuffix));
  const auto times_file =
      co_await read_own_file(disk_of(log), log.file_path(segment->base_offset, kTimeIndexSuffix));
  if (segment->index_loaded) co_return Result<void>();  // Another reader was faster.
  if (offsets_file && times_file) {
    auto offsets = decode_offset_entries(offsets_file->span(), segment->written);
    auto times = decode_time_entries(times_file->span());
    if (offsets && times) {
      segment->offsets_saved = offsets->size();
      segment->times_saved = times->size();
      segment->index.load(std::move(*offsets), std::move(*times));
      segment->index_loaded = true;
      co_return Result<void>();
    }
  }
  LOG_WARN(log.store->loop->log(), "storage", "rebuilding the index of {path}: it is {state}",
           log.file_path(segment->base_offset, kLogSuffix),
           offsets_file && times_file ? "damaged" : "missing");
  co_return co_await rebuild_index(log, segment);
}

rt::Task<Result<void>> truncate_index(LogState& log, SegmentRef segment, base::Offset offset,
                                      std::uint64_t position) {
  if (segment->index.offsets_dropped() + segment->index.times_dropped() > 0)
    segment->unload_index();
  CO_TRY(co_await load_index(log, segment));
  SegmentIndex& index = segment->index;
  index.truncate_to(offset);
  segment->index_dirty = true;
  segment->offsets_saved = std::min(segment->offsets_saved, index.offset_count());
  segment->times_saved = std::min(segment->times_saved, index.time_count());
  // The entries that are left do not tell the largest timestamp of the batches behind them.
  const std::uint64_t last_entry =
      index.offsets().empty() ? 0 : static_cast<std::uint64_t>(index.offsets().back().position);
  co_return co_await add_batches(log, segment, index, last_entry, position);
}

rt::Task<Result<std::uint64_t>> position_for(LogState& log, SegmentRef segment,
                                             base::Offset offset) {
  if (!segment->index_loaded) {
    CO_TRY(co_await load_index(log, segment));
    if (!log.options->pins_indexes) log.store->keep_index(segment);
  }
  if (const auto position = segment->index.position_for(offset); position.has_value()) {
    co_return *position;
  }
  const std::string path = log.file_path(segment->base_offset, kOffsetIndexSuffix);
  const std::uint64_t truncations = log.truncations;
  const auto file = co_await read_own_file(disk_of(log), path);
  if (!file) co_return io_error("read", path, file.error());
  const auto entries = decode_offset_entries(file->span(), segment->size);
  if (!entries) co_return std::uint64_t{0};  // Damaged: look from the front.
  if (log.options->pins_indexes && truncations == log.truncations) {
    segment->index.restore_offsets(*entries);
  }
  const auto at = find_offset(*entries, offset - segment->base_offset);
  co_return at.has_value() ? static_cast<std::uint64_t>((*entries)[*at].position) : 0;
}

rt::Task<Result<std::optional<TimeEntry>>> time_entry_before(LogState& log, SegmentRef segment,
                                                             base::Timestamp timestamp) {
  if (!segment->index_loaded) {
    CO_TRY(co_await load_index(log, segment));
    log.store->keep_index(segment);
  }
  const auto in_memory = find_time(segment->index.times(), timestamp.value());
  if (in_memory.has_value()) co_return segment->index.times()[*in_memory];
  if (segment->index.times_dropped() == 0) co_return std::nullopt;
  const std::string path = log.file_path(segment->base_offset, kTimeIndexSuffix);
  const auto file = co_await read_own_file(disk_of(log), path);
  if (!file) co_return io_error("read", path, file.error());
  const auto entries = decode_time_entries(file->span());
  if (!entries) co_return std::nullopt;
  const auto at = find_time(*entries, timestamp.value());
  if (!at.has_value()) co_return std::nullopt;
  co_return (*entries)[*at];
}

}  // namespace moldau::storage::internal
