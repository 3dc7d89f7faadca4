#include "storage/internal/log/deferred_writes.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "rt/sleep.h"
#include "storage/internal/log/disk_batch.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/space_ahead.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// A larger write costs no less for each byte.
constexpr std::size_t kEnoughDeferredBytes = std::size_t{1} << 20;
// The journal's write needs one of the same threads and buffers.
constexpr std::size_t kDeferredWritesMax = 6;
// Within deferred_time.
constexpr int kLooksAtAge = 50;
// In so many looks each log has had its turn.
constexpr std::size_t kLooksForAllLogs = 40;
// A loop with few logs makes one look in place of so many.
constexpr std::size_t kLooksAsOneMax = 5;
// Each loop begins so many looks apart from the one before it, so that the loops take turns too.
constexpr std::size_t kLooksBetweenLoops = 11;

// A small write goes to the page cache, where the next ones join it. A large one is made durable,
// so that the next may be direct, and freeing the journal finds few dirty pages.
rt::DiskOperation::Kind kind_of_deferred(const LogState& log) {
  using Kind = rt::DiskOperation::Kind;
  const Segment& segment = *log.deferred.segment;
  const std::size_t large = log.store->options.in_place_bytes / 3 * 2;
  if (log.deferred.bytes >= large) {
    return can_write_directly(log, segment) ? Kind::kDirectWrite : Kind::kWriteAndSync;
  }
  return segment.written >= segment.synced + (4 * large) ? Kind::kWriteAndSync : Kind::kWrite;
}

// Rounds may defer further batches meanwhile.
rt::Task<Result<void>> write_deferred_once(LogState* log) {
  const SegmentRef segment = log->deferred.segment;
  const rt::FileRef file = CO_TRY(co_await open_segment(*log, segment));
  const LogTail& tail = log->tail();
  ASSERT(tail.at(log->deferred.first_number).position == segment->written);
  std::uint64_t end_number = log->deferred.end_number;
  std::vector<base::Bytes> slices;
  slices.reserve(end_number - log->deferred.first_number);
  for (std::uint64_t number = log->deferred.first_number; number < end_number; ++number) {
    slices.push_back(TailCache::bytes_of_held(tail.at(number)));
  }
  const auto kind = kind_of_deferred(*log);
  const PendingSyncs::Sync sync(log->store->syncs);
  DiskBatch write(disk_of(*log));
  write.add_write(kind, file, segment->written, slices);
  co_await write.run();
  if (const auto& result = write.result(0); !result) {
    co_return write.sync_failed(0) ? sync_error(*log, file->path(), result.error())
                                   : io_error("write", file->path(), result.error());
  }
  if (base::planted(base::PlantedBug::kDeferredSkipped)) end_number = log->deferred.end_number;
  const TailBatch& last = tail.at(end_number - 1);
  note_write(*log, segment, file,
             {.kind = kind,
              .went_directly = write.went_directly(0),
              .end_position = last.position + last.size(),
              .end_offset = last.last_offset + 1});
  log->committer->deferred().remove(*log, end_number);
  log->tail_cache().trim(log->store->loop->now());
  ++log->store->stats.deferred_writes;
  log->store->loop->mark("deferred batches written");
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<void>> write_deferred(LogState* log) {
  const base::Offset upto = log->durable_end;
  while (log->has_deferred() && log->written_end < upto) {
    if (log->deferred.writing) {
      co_await log->changed.wait();
      continue;
    }
    if (const Error* offline = log->outage().cause()) co_return std::unexpected(*offline);
    log->deferred.writing = true;
    const auto written = log->outage().checked(co_await write_deferred_once(log));
    log->deferred.writing = false;
    log->wake();
    CO_TRY(written);
  }
  co_return Result<void>();
}

DeferredWrites::DeferredWrites(StoreState& store)
    : store_(&store),
      owed_(store.loop->index() * kLooksBetweenLoops % kLooksForAllLogs),
      turns_(*store.loop, std::min(kDeferredWritesMax, store.options.logs_at_once_max)),
      changed_(*store.loop) {}

// Each directory has its own part, so that a disk that hangs does not stop the others.
std::size_t DeferredWrites::memory_max() const {
  return store_->options.deferred_bytes_max / store_->partition_directories;
}

bool DeferredWrites::accepts(const LogState& log) const {
  if (!store_->defers() || memory_ >= memory_max() || !log.rolled.empty()) return false;
  const Segment& active = *log.segments.back();
  if (active.written < store_->options.deferred_from) return false;
  // A reader looks in the file for an offset in a gap, and expects the batch behind it there.
  const bool follows = log.tail().at(log.next_to_write).base_offset == log.durable_end;
  return follows && active.size <= active.reserved;
}

void DeferredWrites::add(LogState& log, std::uint64_t end_number) {
  DeferredBatches& deferred = log.deferred;
  if (!log.has_deferred()) {
    const TailBatch& first = log.tail().at(log.next_to_write);
    deferred.segment = log.segment_for(first.base_offset);
    ASSERT(first.position == deferred.segment->written);
    deferred.first_number = deferred.end_number = log.next_to_write;
    deferred.since = store_->loop->now();
    deferred.listed_at = logs_.size();
    logs_.push_back(&log);
    store_->loop->mark("segment write deferred");
  }
  ASSERT(deferred.end_number == log.next_to_write);
  for (; deferred.end_number < end_number; ++deferred.end_number) {
    TailBatch& batch = log.tail().at(deferred.end_number);
    memory_ += log.tail_cache().hold(batch);
    deferred.bytes += batch.size();
    store_->stats.deferred_bytes += batch.size();
  }
  log.next_to_write = end_number;
  store_->open_files.touch(*deferred.segment);
  if (log.rolled.empty()) reserve_ahead(log, deferred.segment);
  if (deferred.bytes >= kEnoughDeferredBytes) begin_write(log);
  if (!std::exchange(watches_age_, true)) store_->scope.spawn(write_when_old());
}

void DeferredWrites::remove(LogState& log, std::uint64_t end_number) {
  DeferredBatches& deferred = log.deferred;
  ASSERT(log.has_deferred() && end_number <= deferred.end_number);
  for (; deferred.first_number < end_number; ++deferred.first_number) {
    const TailBatch& batch = log.tail().at(deferred.first_number);
    memory_ -= log.tail_cache().release(batch);
    deferred.bytes -= batch.size();
    store_->stats.deferred_bytes -= batch.size();
  }
  deferred.since = store_->loop->now();
  if (!log.has_deferred()) {
    deferred.segment.reset();
    logs_.back()->deferred.listed_at = deferred.listed_at;
    logs_[deferred.listed_at] = logs_.back();
    logs_.pop_back();
  }
  log.update_evictable();
  changed_.notify_all();
}

void DeferredWrites::forget(LogState& log) {
  ASSERT(!log.deferred.writing && !log.deferred.queued);
  if (log.has_deferred()) remove(log, log.deferred.end_number);
}

// The largest go first: logs that fill at the same pace then take turns, and each write has about
// twice a log's share of the memory.
void DeferredWrites::relieve() {
  if (!store_->defers()) {
    for (LogState* log : logs_) begin_write(*log);
    return;
  }
  if (running_ > 0 || memory_ <= memory_max() / 8 * 7) return;
  store_->loop->mark("deferred batches fill their memory");
  std::vector<LogState*> largest = logs_;
  std::ranges::sort(largest, std::greater(),
                    [](const LogState* log) { return log->deferred.bytes; });
  std::size_t leaving = 0;
  for (LogState* log : largest) {
    if (memory_ - leaving <= memory_max() / 16 * 13) break;
    begin_write(*log);
    if (log->deferred.queued) leaving += log->deferred.bytes;
  }
}

rt::Task<> DeferredWrites::room() {
  while (holds_up_rounds()) co_await changed_.wait();
}

// A log that has failed passes the barrier when it goes on, when it is closed, and when the journal
// needs its regions.
void DeferredWrites::begin_write(LogState& log) {
  if (log.deferred.queued || log.failed() || !log.gate.try_enter()) return;
  log.deferred.queued = true;
  ++running_;
  store_->scope.spawn(write_in_background(&log));
}

rt::Task<> DeferredWrites::write_in_background(LogState* log) {
  const Gate::Pass pass(log->gate);
  const auto written = co_await write_in_turn(log);
  if (!written) log->fail_write(written.error());
  log->deferred.queued = false;
  if (--running_ == 0) relieve();
  changed_.notify_all();
}

rt::Task<Result<void>> DeferredWrites::write_in_turn(LogState* log) {
  if (!log->has_deferred()) co_return Result<void>();
  const base::Offset upto = log->durable_end;
  Result<void> written;
  co_await turns_.acquire(1);
  if (log->written_end < upto) written = co_await write_deferred(log);
  turns_.release(1);
  co_return written;
}

// Logs that began together would be due together, and the journal would wait behind that burst. So
// each look writes a share of them, the oldest first.
// It ends when nothing waits, so that an idle node has no timer.
rt::Task<> DeferredWrites::write_when_old() {
  const base::Duration time = store_->options.deferred_time;
  base::Duration pause = time / kLooksAtAge;
  std::size_t looks = 1;
  while (!std::ranges::all_of(logs_, &LogState::failed)) {
    if (!co_await rt::sleep_for(*store_->loop, pause, store_->scope.token())) break;
    owed_ += looks * logs_.size();
    const std::size_t share = std::min(owed_ / kLooksForAllLogs, logs_.size());
    owed_ %= kLooksForAllLogs;
    looks = std::clamp<std::size_t>(kLooksForAllLogs / (logs_.size() + 1), 1, kLooksAsOneMax);
    pause = time / kLooksAtAge * static_cast<int>(looks);
    const base::Instant next_look = store_->loop->now() + pause;
    std::vector<LogState*> oldest = logs_;
    std::ranges::nth_element(oldest, oldest.begin() + static_cast<std::ptrdiff_t>(share), {},
                             [](const LogState* log) { return log->deferred.since; });
    for (std::size_t i = 0; i < oldest.size(); ++i) {
      if (i < share || oldest[i]->deferred.since + time < next_look) begin_write(*oldest[i]);
    }
  }
  watches_age_ = false;
}

}  // namespace moldau::storage::internal
