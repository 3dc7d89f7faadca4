#include "storage/internal/cleaner/dirty_range.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/result.h"
#include "storage/internal/cleaner/tombstone_search.h"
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

// Until when compaction has to leave the segment alone; nothing if it need not.
rt::Task<Result<std::optional<base::Timestamp>>> spared_until(LogState& log, SegmentRef segment,
                                                              SegmentRef next, bool dirty) {
  const base::Timestamp earliest = log.store->loop->time_bounds().earliest;
  const base::Timestamp now = log.store->loop->wall_now();
  // The lag below spares only dirty segments, and a run also rewrites the clean ones.
  if (const std::int64_t age = log.options->protected_age.count(); age > 0) {
    CO_TRY(co_await learn_largest(log, segment));
    const base::Timestamp newest = time_or_files(log, segment->largest_timestamp, *segment);
    if (segment->size > 0 && later_by(newest, age) > earliest) co_return later_by(newest, age);
  }
  if (!dirty) co_return std::nullopt;
  if (const base::Timestamp until = kept_for_cut_until(log, *next, now); until > now) {
    co_return until;
  }
  CO_TRY(co_await learn_largest(log, segment));
  const base::Timestamp newest = time_or_files(log, segment->largest_timestamp, *segment);
  const std::int64_t lag = log.options->min_compaction_lag.count();
  if (lag > 0 && newest > earliest - lag) co_return later_by(newest, lag);
  co_return std::nullopt;
}

// Whether the deadline has come. Otherwise the log is looked at again by then.
bool reached(DirtyRange& range, base::Timestamp deadline, base::Timestamp now) {
  if (deadline > now) range.changes_at = std::min(range.changes_at, deadline);
  return deadline <= now;
}

void note_horizons(const LogState& log, const Tombstones& tombstones, DirtyRange& range) {
  const base::Offset limit =
      std::min(purge_limit(log, range.from), log.options->tombstones_kept_from);
  const rt::TimeBounds time = log.store->loop->time_bounds();
  if (!time.is_known()) return;
  const std::int64_t paused = time.earliest - purge_time(log);
  for (const Tombstone& tombstone : {tombstones.first, tombstones.earliest}) {
    if (tombstone.offset >= limit) continue;
    if (reached(range, later_by(tombstone.horizon, paused), time.earliest)) {
      range.tombstone_expired = true;
    }
  }
}

bool is_due(const LogState& log, const DirtyRange& range) {
  if (range.dirty_bytes == 0) return false;
  // A run stamps tombstones with the time at which they may go.
  if (!log.store->loop->time_bounds().is_known()) return false;
  const base::Timestamp now = log.store->loop->wall_now();
  const bool overdue = range.oldest > base::Timestamp(0) &&
                       now - range.oldest > log.options->max_compaction_lag.count();
  return overdue || range.tombstone_overdue || range.ratio() > log.options->min_dirty_ratio;
}

// A run that ends short of the erasure's offset would have to be repeated.
bool serves_erasure(const LogState& log, const DirtyRange& range) {
  if (range.segments.empty() || is_clean(log, log.hurried.start, log.hurried.upto)) return false;
  if (!log.store->loop->time_bounds().is_known()) return false;
  const Segment* next = log.segment_after(range.segments.back());
  return next != nullptr && std::min(next->base_offset, range.untouched_from) >= log.hurried.upto;
}

void decide(const LogState& log, DirtyRange& range) {
  range.hurried = serves_erasure(log, range);
  range.due = range.hurried || is_due(log, range);
  if (range.due) return;
  if (range.tombstone_expired) {
    // The dirty part waits. Its tombstones would get new horizons, and each of these another run.
    range.due = true;
    range.untouched_from = range.from;
  } else if (range.oldest > base::Timestamp(0)) {
    range.changes_at =
        std::min(range.changes_at, later_by(range.oldest, log.options->max_compaction_lag.count()));
  }
}

}  // namespace

bool is_clean(const LogState& log, base::Offset start, base::Offset upto) {
  const auto [emptied_below, past_changes] = log.hurried.emptied_below;
  const bool emptied = emptied_below >= start && past_changes == log.past_changes;
  return first_dirty(log) >= upto && (start <= base::Offset(0) || emptied || log.size_bytes() == 0);
}

base::Timestamp later_by(base::Timestamp time, std::int64_t ms) {
  return time.value() > INT64_MAX - ms ? base::Timestamp(INT64_MAX) : time + ms;
}

rt::Task<Result<base::Timestamp>> first_time_of(LogState& log, SegmentRef segment) {
  const base::Timestamp first = CO_TRY(co_await first_timestamp_of(log, segment));
  co_return time_or_files(log, first, *segment);
}

base::Offset purge_limit(const LogState& log, base::Offset first_dirty) {
  // Lost records may still come back. They need their placeholders, and their keys' tombstones.
  if (!log.holes.wanted().empty()) return base::Offset(0);
  const base::Offset allowed = log.options->follows
                                   ? std::min(first_dirty, log.compaction.limits().purged_upto)
                                   : first_dirty;
  return log.compaction.purge().limit(allowed, log.store->loop->now());
}

base::Timestamp purge_time(const LogState& log) {
  const base::Timestamp earliest = log.store->loop->time_bounds().earliest;
  const base::Milliseconds64 kept = log.options->delete_retention;
  return earliest - (log.options->retention_pause.extend(kept, earliest) - kept.count());
}

rt::Task<Result<base::Timestamp>> roll_deadline(LogState& log) {
  base::Timestamp deadline(INT64_MAX);
  if (log.segments.empty() || log.active().size == 0) co_return deadline;
  const SegmentRef active = log.segments.back();
  if (first_dirty(log) < log.end) {
    base::Timestamp since =
        time_or_files(log, active->first_timestamp.value_or(base::kNoTimestamp), *active);
    // Otherwise records with old timestamps would have the whole log compacted at each look.
    if (active->base_offset >= log.recovered_end) since = std::max(since, active->created);
    deadline = later_by(since, log.options->max_compaction_lag.count());
  }
  if (!log.tombstones.in(active->base_offset, log.end)) co_return deadline;
  co_return std::min(deadline, CO_TRY(co_await end_of_tombstone_wait(&log, active)));
}

rt::Task<Result<DirtyRange>> find_dirty(LogState& log) {
  DirtyRange range{.from = first_dirty(log),
                   .truncations = log.truncations,
                   .protected_age = log.options->protected_age};
  range.upto = range.from;
  const auto segments = log.segments;
  const base::Offset stable = std::min(log.log->last_stable_offset(), log.recovery_point);
  const base::Offset allowed =
      log.options->follows ? log.compaction.limits().compacted_upto : base::Offset(INT64_MAX);
  // The active one is never cleaned.
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    const SegmentRef& segment = segments[i];
    const base::Offset end = segments[i + 1]->base_offset;
    if (end > stable || !is_cleanable(log, segment)) break;
    const auto tombstones = log.tombstones.in(segment->base_offset, end);
    // A follower's segments may end elsewhere than its leader's, which in a quiet topic compacts no
    // further. For a tombstone the follower therefore compacts the first part of a segment.
    if (end > allowed && (!tombstones || tombstones->first.offset >= allowed)) break;
    const bool dirty = std::min(end, allowed) > range.from;
    if (const auto until = CO_TRY(co_await spared_until(log, segment, segments[i + 1], dirty))) {
      range.changes_at = std::min(range.changes_at, *until);
      break;
    }
    if (dirty) {
      const base::Timestamp first = CO_TRY(co_await first_time_of(log, segment));
      if (first > base::Timestamp(0) && (range.oldest < base::Timestamp(0) || first < range.oldest))
        range.oldest = first;
      range.dirty_bytes += segment->size;
    } else {
      range.clean_bytes += segment->size;
    }
    if (dirty && tombstones && tombstones->last >= range.from) {
      const base::Timestamp due = CO_TRY(co_await end_of_tombstone_wait(&log, segment));
      if (reached(range, due, log.store->loop->wall_now())) range.tombstone_overdue = true;
    }
    if (tombstones) note_horizons(log, *tombstones, range);
    if (end > allowed) range.untouched_from = std::max(allowed, range.from);
    range.upto = std::max(range.upto, end);
    range.segments.push_back(segment);
  }
  decide(log, range);
  co_return range;
}

}  // namespace moldau::storage::internal
