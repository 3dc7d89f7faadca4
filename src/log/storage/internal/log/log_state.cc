#include "storage/internal/log/log_state.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/prefetch.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// Readers who were behind the tail cache so lately find what is written now in the page cache.
constexpr base::Duration kReadersBehindFor = std::chrono::seconds(60);

bool lacks_files(const Error& error) {
  return error.io.has_value() && error.io->code == rt::IoErrorCode::kTooManyFiles;
}

SpaceUse use_of(const LogSpec& spec) {
  if (spec.is_metadata) return SpaceUse::kMetadata;
  return spec.is_internal ? SpaceUse::kInternal : SpaceUse::kRecords;
}

}  // namespace

LogState::LogState(StoreState& owner, Committer& commits, LogSpec wanted)
    : store(&owner),
      committer(&commits),
      partition(std::move(wanted.partition)),
      topic_id(wanted.topic_id),
      options(owner.share(wanted.options)),
      path(commits.directory().partition_path(partition)),
      compaction(*this, *owner.loop),
      is_metadata(wanted.is_metadata),
      space_use(use_of(wanted)),
      gate(*owner.loop),
      aborts_mutex(*owner.loop),
      epochs_mutex(*owner.loop),
      changed(*owner.loop) {}

void LogState::step(LogEvent event) {
  const auto next = next_status(status_, event);
  ASSERT(next.has_value());
  status_ = *next;
}

Outage& LogState::outage() const { return committer->directory().outage(); }

std::string LogState::file_path(base::Offset offset, std::string_view suffix) const {
  return path + "/" + file_name(offset, suffix);
}

SegmentRef LogState::segment_for(base::Offset offset) const {
  // Mostly the newest.
  if (!segments.empty() && segments.back()->base_offset <= offset) return segments.back();
  const auto above = std::ranges::upper_bound(
      segments, offset, {}, [](const SegmentRef& segment) { return segment->base_offset; });
  return above == segments.begin() ? nullptr : *(above - 1);
}

const Segment* LogState::segment_after(const SegmentRef& segment) const {
  const auto above =
      std::ranges::upper_bound(segments, segment->base_offset, {}, &Segment::base_offset);
  return above == segments.end() ? nullptr : above->get();
}

bool LogState::is_finished(const SegmentRef& segment) const {
  return segment != segments.back() &&
         std::ranges::find(rolled, segment, &RolledSegment::segment) == rolled.end();
}

logstate::ProducerState& LogState::producer_state() {
  if (producers == nullptr) {
    producers = std::make_unique<logstate::ProducerState>();
    producers->set_end_offset(end);
  }
  return *producers;
}

std::uint64_t LogState::size_bytes() const {
  std::uint64_t bytes = 0;
  for (const SegmentRef& segment : segments) bytes += segment->size;
  return bytes;
}

bool LogState::readers_behind() const {
  return last_disk_read && store->loop->now() - *last_disk_read < kReadersBehindFor;
}

void LogState::prefetch() const {
  tail().prefetch_end();
  base::prefetch(producers.get());
  if (!epochs.entries().empty()) base::prefetch(&epochs.entries().back());
  if (segments.empty()) return;
  const Segment& newest = *segments.back();
  base::prefetch(&newest);
  if (producers != nullptr && !producers->producers().empty()) {
    base::prefetch(&*producers->producers().begin());
  }
  if (!newest.index.offsets().empty()) base::prefetch(&newest.index.offsets().back());
  if (!newest.index.times().empty()) base::prefetch(&newest.index.times().back());
}

TailCache& LogState::tail_cache() const {
  return is_metadata ? store->metadata_tail_cache : store->tail_cache;
}

void LogState::set_durable_end(base::Offset offset) {
  if (offset <= durable_end) return;
  durable_end = offset;
  update_evictable();
  changed.notify_all();
  if (listener != nullptr) listener->durable_end_moved(*log, offset);
}

void LogState::update_evictable() {
  evictable_below_ = has_deferred() ? written_end : durable_end;
  tail_cache().reconsider(*this);
}

void LogState::lower_end(base::Offset offset) {
  ASSERT(!has_deferred());
  end = offset;
  written_end = offset;
  durable_end = std::min(durable_end, offset);
  recovery_point = std::min(recovery_point, offset);
  high_watermark = std::min(high_watermark, offset);
  recovered_end = std::min(recovered_end, offset);
  cleaned_upto = std::min(cleaned_upto, offset);
  compaction.truncated(offset);
  tombstones.forget_from(offset);
  ++past_changes;
  evictable_below_ = durable_end;
}

void LogState::restart_offsets(base::Offset offset) {
  log_start = offset;
  end = offset;
  written_end = offset;
  durable_end = offset;
  recovery_point = offset;
  high_watermark = offset;
  recovered_end = offset;
  cleaned_upto = base::kNoOffset;
  compaction.emptied();
  tombstones = {};
  ++past_changes;
  evictable_below_ = offset;
}

void LogState::settle_pending(std::size_t bytes) {
  pending_bytes -= bytes;
  store->pending_bytes -= bytes;
  // What has blocks already was not taken, and lies before what was.
  if (taken_bytes <= pending_bytes) return;
  committer->append_space().settle(taken_bytes - pending_bytes);
  taken_bytes = pending_bytes;
}

void LogState::fail(Error cause) { refuse_appends(std::move(cause), false); }

// The metadata log's owner relies on what it has appended. An error that is not the disk's is a
// journal without room.
void LogState::fail_write(Error cause) {
  const bool full =
      cause.code == ErrorCode::kKafkaStorageError && (!cause.io.has_value() || passes(cause));
  if (lacks_files(cause)) store->open_files.close_half();
  refuse_appends(std::move(cause), full && !is_metadata);
}

void LogState::refuse_appends(Error cause, bool passes) {
  outage().report(cause);
  if (const Error* offline = outage().cause(); offline != nullptr) {
    cause = *offline;
    passes = false;
  }
  const bool refused_before = failed();
  const bool worse = !refused_before || (cause.offline && !failure->offline);
  if (!worse && (passes || !failure_passes)) return;
  failure = std::make_unique<Error>(std::move(cause));
  failure_passes = passes;
  tell_failure();
  if (!worse) return;
  settle_pending(pending_bytes);
  store->room.notify_all();
  if (phase != CommitPhase::kBusy) drop_failed_tail();
  changed.notify_all();
  if (listener != nullptr) listener->log_failed(*log, *failure);
  if (passes) take_back_later(*this);
}

void LogState::tell_failure() const {
  if (failure->offline) return;  // One line for the whole directory.
  if (failure_passes && lacks_files(*failure)) {
    LOG_WARN(store->loop->log(), "storage",
             "{error}; {path} accepts records again when files can be opened. Raise the limit of "
             "open files (ulimit -n, LimitNOFILE)",
             failure->message, path);
  } else if (failure_passes) {
    LOG_WARN(store->loop->log(), "storage",
             "{error}; {path} accepts records again when there is space", failure->message, path);
    store->loop->mark("log without space");
  } else {
    LOG_ERROR(store->loop->log(), "storage",
              "{error}; {path} accepts no more records until a restart", failure->message, path);
    store->loop->mark("log failed");
  }
}

void LogState::drop_failed_tail() {
  tail_cache().drop_from(*this, durable_end);
  next_to_write = tail().end_number();
}

void LogState::drop_segments() {
  ASSERT(!has_deferred());
  for (const SegmentRef& segment : segments) {
    store->open_files.close(*segment);
    segment->deleted = true;
  }
  segments.clear();
  // Else a reader would take the mark for retention's, and pass over records that are still there.
  ++replacements;
}

void LogState::unload() {
  drop_segments();
  producer_snapshots.clear();
  producers.reset();
  holes.unload();
  epochs.clear();
  damaged.reset();
  prepared = false;
}

void LogState::forget_positions() {
  cursors.clear();
  for (const SegmentRef& segment : segments) CheckedSpans::forget(*segment);
}

void LogState::remember_cursor(const ReadCursor& cursor) {
  if (cursors.size() < kCursorsMax) {
    cursors.push_back(cursor);
    return;
  }
  cursors[next_cursor] = cursor;
  next_cursor = static_cast<std::uint8_t>((next_cursor + 1) % kCursorsMax);
}

bool LogState::awaits_settings() const {
  const auto& is_current = store->options.has_current_settings;
  return !options->follows && is_current && !is_current(store->loop->now());
}

}  // namespace moldau::storage::internal
