#include "storage/internal/cleaner/dirty_range.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// Whether compaction may read and replace the segment.
bool is_cleanable(const LogState& log, const SegmentRef& segment) {
  return log.is_finished(segment) && segment->exists && segment->synced == segment->size;
}

// When the segment's first batch was made; -1 when it has none.
rt::Task<Result<base::Timestamp>> first_timestamp_of(LogState& log, SegmentRef segment) {
  if (segment->first_timestamp.has_value()) co_return *segment->first_timestamp;
  if (segment->size == 0) co_return base::kNoTimestamp;
  const auto file = CO_TRY(co_await open_segment(log, segment));
  base::ByteBuffer buffer(record::kBatchHeaderBytes);
  const auto count =
      co_await disk_of(log).read_at(file, 0, buffer.extend(record::kBatchHeaderBytes));
  if (!count) co_return io_error("read", file->path(), count.error());
  buffer.shrink(*count);
  const auto header = record::parse_header(buffer.span());
  segment->first_timestamp = header ? header->max_timestamp : base::kNoTimestamp;
  co_return *segment->first_timestamp;
}

// Records without a timestamp are as young as their segment's file.
base::Timestamp time_or_files(const LogState& log, base::Timestamp time, const Segment& segment) {
  if (time >= base::Timestamp(0) || segment.size == 0) return time;
  return log.store->file_times->corrected(segment.modified, log.store->loop->wall_now());
}

base::Timestamp later_by(base::Timestamp time, std::int64_t ms) {
  return time.value() > INT64_MAX - ms ? base::Timestamp(INT64_MAX) : time + ms;
}

// From where on the log is dirty: what the last run left, if that is still within the log.
base::Offset first_dirty(const LogState& log) {
  const bool known = log.cleaned_upto >= log.log_start && log.cleaned_upto <= log.end;
  return known ? log.cleaned_upto : log.log_start;
}

// Until when a restore may need the values that a segment's records replace. It has got none since
// `next` began.
base::Timestamp kept_for_cut_until(const LogState& log, const Segment& next, base::Timestamp now) {
  const bool has_commits =
      log.producers != nullptr && log.producers->commits_end() > base::Offset(0);
  if (!has_commits || log.options->follows || next.created > now) return now;
  return later_by(next.created, log.options->backup_cut_age.count());
}

bool is_due(const LogState& log, const DirtyRange& range) {
  if (range.dirty_bytes == 0) return false;
  // A run stamps tombstones with the time at which they may go.
  if (!log.store->loop->time_bounds().is_known()) return false;
  const base::Timestamp now = log.store->loop->wall_now();
  const bool overdue = range.oldest > base::Timestamp(0) &&
                       now - range.oldest > log.options->max_compaction_lag.count();
  return overdue || range.ratio() > log.options->min_dirty_ratio;
}

// A run that ends short of the erasure's offset would have to be repeated.
bool serves_erasure(const LogState& log, const DirtyRange& range) {
  if (range.segments.empty() || is_clean(log, log.hurried.start, log.hurried.upto)) return false;
  if (!log.store->loop->time_bounds().is_known()) return false;
  const Segment* next = log.segment_after(range.segments.back());
  return next != nullptr && next->base_offset >= log.hurried.upto;
}

}  // namespace

bool is_clean(const LogState& log, base::Offset start, base::Offset upto) {
  const auto [emptied_below, past_changes] = log.hurried.emptied_below;
  const bool emptied = emptied_below >= start && past_changes == log.past_changes;
  return first_dirty(log) >= upto && (start <= base::Offset(0) || emptied || log.size_bytes() == 0);
}

base::Timestamp roll_deadline(const LogState& log) {
  const base::Timestamp never(INT64_MAX);
  if (log.segments.empty() || first_dirty(log) >= log.end) return never;
  const Segment& active = *log.segments.back();
  if (active.size == 0) return never;
  base::Timestamp since =
      time_or_files(log, active.first_timestamp.value_or(base::kNoTimestamp), active);
  // Otherwise records with old timestamps would have the whole log compacted at each look.
  if (active.base_offset >= log.recovered_end) since = std::max(since, active.created);
  return later_by(since, log.options->max_compaction_lag.count());
}

rt::Task<Result<DirtyRange>> find_dirty(LogState& log) {
  DirtyRange range{.from = first_dirty(log),
                   .truncations = log.truncations,
                   .protected_age = log.options->protected_age};
  range.upto = range.from;
  const auto segments = log.segments;
  base::Offset stable = std::min(log.log->last_stable_offset(), log.recovery_point);
  if (log.options->follows) stable = std::min(stable, log.compaction.limits().compacted_upto);
  const base::Timestamp earliest = log.store->loop->time_bounds().earliest;
  const base::Timestamp now = log.store->loop->wall_now();
  const std::int64_t lag = log.options->min_compaction_lag.count();
  // The active one is never cleaned.
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    const SegmentRef& segment = segments[i];
    const base::Offset end = segments[i + 1]->base_offset;
    if (end > stable || !is_cleanable(log, segment)) break;
    // The lag below spares only dirty segments, and a run also rewrites the clean ones.
    if (const std::int64_t age = range.protected_age.count(); age > 0) {
      CO_TRY(co_await learn_largest(log, segment));
      const base::Timestamp newest = time_or_files(log, segment->largest_timestamp, *segment);
      if (segment->size > 0 && later_by(newest, age) > earliest) {
        range.changes_at = later_by(newest, age);
        break;
      }
    }
    if (end > range.from) {
      if (const base::Timestamp until = kept_for_cut_until(log, *segments[i + 1], now);
          until > now) {
        range.changes_at = until;
        break;
      }
      CO_TRY(co_await learn_largest(log, segment));
      const base::Timestamp newest = time_or_files(log, segment->largest_timestamp, *segment);
      if (lag > 0 && newest > earliest - lag) {
        range.changes_at = later_by(newest, lag);
        break;
      }
      const base::Timestamp first =
          time_or_files(log, CO_TRY(co_await first_timestamp_of(log, segment)), *segment);
      if (first > base::Timestamp(0) && (range.oldest < base::Timestamp(0) || first < range.oldest))
        range.oldest = first;
      range.dirty_bytes += segment->size;
      range.upto = end;
    } else {
      range.clean_bytes += segment->size;
    }
    range.segments.push_back(segment);
  }
  range.hurried = serves_erasure(log, range);
  range.due = range.hurried || is_due(log, range);
  if (!range.due && range.oldest > base::Timestamp(0)) {
    range.changes_at =
        std::min(range.changes_at, later_by(range.oldest, log.options->max_compaction_lag.count()));
  }
  co_return range;
}

}  // namespace moldau::storage::internal
