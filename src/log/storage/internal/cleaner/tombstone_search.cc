#include "storage/internal/cleaner/tombstone_search.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/result.h"
#include "record/outline_reader.h"
#include "rt/work.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/cleaner/compaction.h"
#include "storage/internal/cleaner/dirty_range.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

constexpr base::Milliseconds64 kTombstoneWaitMax = std::chrono::days(7);
// 4.7 hours for each GiB.
constexpr std::uint64_t kRewrittenBytesInMs = 64;
constexpr std::size_t kSearchChunkBytes = std::size_t{256} << 10;

struct SearchedChunk {
  std::optional<Tombstones> tombstones;
  base::Offset end{0};
};

record::Result<void> add_tombstones_of(const record::BatchView& batch,
                                       record::CodecContexts& contexts,
                                       std::optional<Tombstones>& found) {
  TRY(batch.check_crc());
  if (batch.header().attributes.control()) return {};
  const base::Timestamp horizon = batch.header().delete_horizon().value_or(base::Timestamp(0));
  auto reader =
      TRY(record::OutlineReader::open(batch, contexts, record::OutlineReader::Keys::kWanted));
  for (record::RecordView record; TRY(reader.next(record));) {
    if (is_tombstone(record)) add_to(found, Tombstone{.offset = record.offset, .horizon = horizon});
  }
  return {};
}

record::Result<SearchedChunk> search_chunk(const base::SharedBytes& bytes) {
  SearchedChunk searched;
  record::CodecContexts contexts;
  record::BatchIterator batches(bytes);
  while (const auto batch = TRY(batches.next())) {
    TRY(add_tombstones_of(*batch, contexts, searched.tombstones));
    searched.end = batch->header().next_offset();
  }
  return searched;
}

// Searches what the segment's file has. False if the budget is used up, or the log has changed.
rt::Task<Result<bool>> search_segment(LogState* state, SegmentRef segment) {
  LogState& log = *state;
  StoreState& store = *log.store;
  const Segment* next = log.segment_after(segment);
  const base::Offset end =
      next == nullptr ? log.written_end : std::min(next->base_offset, log.written_end);
  if (segment->written == 0) {
    log.tombstones.searched(segment->base_offset, end, std::nullopt);
    co_return true;
  }
  const auto version = [&] { return std::pair(log.truncations, log.replacements); };
  const auto began = version();
  const auto changed = [&] {
    return version() != began || segment->deleted || log.changing_past() || log.closing() ||
           log.replacing || store.cleaning.stop_requested();
  };
  const std::uint64_t size = segment->written;
  const base::Offset from = log.tombstones.searched_upto();
  Result<std::uint64_t> position = 0;
  if (from > segment->base_offset) position = co_await position_for(log, segment, from);
  if (changed()) co_return false;
  const auto file = co_await open_segment(log, segment);
  if (changed()) co_return false;
  BatchChunks chunks(*store.loop, CO_TRY(file), CO_TRY(position), size, kSearchChunkBytes);
  while (chunks.position() < size) {
    if (store.search_bytes_left == 0) co_return false;
    const auto bytes = co_await chunks.next();
    std::optional<SearchedChunk> searched;
    if (bytes) {
      store.search_bytes_left -= std::min<std::uint64_t>(store.search_bytes_left, bytes->size());
      const auto found =
          co_await rt::run_work(*store.loop, [chunk = *bytes] { return search_chunk(chunk); });
      if (found) searched = *found;
    }
    if (changed()) co_return false;
    if (!bytes && bytes.error().code != ErrorCode::kCorruptMessage) {
      co_return std::unexpected(bytes.error());
    }
    if (!searched) {
      // Damage may hide a tombstone. The run that this causes repairs the segment, or reports it.
      const Tombstone first{.offset = segment->base_offset};
      const Tombstones unknown{.first = first, .earliest = first, .last = end - 1};
      log.tombstones.searched(segment->base_offset, end, unknown);
      co_return true;
    }
    log.tombstones.searched(segment->base_offset, searched->end, searched->tombstones);
  }
  log.tombstones.searched(segment->base_offset, end, std::nullopt);
  co_return true;
}

}  // namespace

base::Milliseconds64 rewrite_pause(const LogState& log) {
  const auto by_size = static_cast<std::int64_t>(log.size_bytes() / kRewrittenBytesInMs);
  return std::min(base::Milliseconds64(by_size), kTombstoneWaitMax);
}

base::Milliseconds64 tombstone_wait(const LogState& log) {
  return std::clamp(log.options->segment_time, rewrite_pause(log), kTombstoneWaitMax);
}

rt::Task<Result<base::Timestamp>> end_of_tombstone_wait(LogState* state, SegmentRef segment) {
  LogState& log = *state;
  base::Timestamp since = CO_TRY(co_await first_time_of(log, segment));
  const base::Timestamp now = log.store->loop->wall_now();
  // Producers choose the timestamps. One in the future would put the compaction off, and old ones
  // would have the whole log compacted for each new segment.
  if (since > now) since = log.store->file_times->corrected(segment->created, now);
  if (segment->base_offset >= log.recovered_end) since = std::max(since, segment->created);
  co_return later_by(since, tombstone_wait(log).count());
}

rt::Task<Result<base::Timestamp>> search_tombstones(LogState* state) {
  LogState& log = *state;
  const base::Timestamp now = log.store->loop->wall_now();
  if (!log.segments.empty()) log.tombstones.forget_below(log.segments.front()->base_offset);
  while (!log.segments.empty() && log.tombstones.searched_upto() < log.written_end) {
    SegmentRef segment = log.segment_for(log.tombstones.searched_upto());
    if (segment == nullptr) segment = log.segments.front();
    if (segment->written > 0 && segment->base_offset >= log.cleaned_upto) {
      const auto due = co_await end_of_tombstone_wait(&log, segment);
      if (segment->deleted) co_return now;
      if (!due || *due > now) co_return due;
    }
    if (log.store->search_bytes_left == 0) co_return now;
    if (!CO_TRY(co_await search_segment(&log, segment))) co_return now;
  }
  co_return base::Timestamp(INT64_MAX);
}

}  // namespace moldau::storage::internal
