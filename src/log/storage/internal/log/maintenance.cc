// Background work of a log: finishing rolled segments (indexes, producer snapshot, sync), and the
// checkpoints that bound what recovery has to read.
#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/sleep.h"
#include "storage/encode_producers.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/space_ahead.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// A checkpoint makes a file and removes one. A log's second one within a period is put off until
// the period ends, or until it has so many times the bytes.
constexpr std::uint64_t kPutOffTimesMax = 8;
constexpr base::Duration kCheckpointPeriod = std::chrono::milliseconds(500);

bool rolled_is_written(const LogState& log) {
  return !log.rolled.empty() &&
         log.written_or_deferred(log.rolled.front().segment) == log.rolled.front().segment->size;
}

bool checkpoint_is_due(const LogState& log) {
  const bool had_one = log.checkpoint_period == log.store->checkpoint_period;
  const std::uint64_t times = had_one ? kPutOffTimesMax : 1;
  return log.bytes_since_checkpoint >= times * log.store->options.checkpoint_bytes;
}

void note_checkpoint(LogState& log) {
  StoreState& store = *log.store;
  log.bytes_since_checkpoint = 0;
  log.checkpoint_period = store.checkpoint_period;
  if (store.checkpointed.empty()) store.scope.spawn(store.end_checkpoint_period());
  store.checkpointed.insert(store.key_of(log.committer->directory(), log.partition));
}

rt::Task<Result<void>> finish_one(LogState& log) {
  const RolledSegment rolled = log.rolled.front();
  const SegmentRef segment = rolled.segment;
  if (!segment->deleted && segment->exists) {
    CO_TRY(co_await give_space_back(log, segment));
    std::vector<rt::FileRef> to_sync;
    CO_TRY(co_await finish_index(log, segment, to_sync));
    CO_TRY(
        co_await write_producer_snapshot(log, rolled.next_base, rolled.producer_snapshot, to_sync));
    CO_TRY(co_await sync_log(log, std::move(to_sync)));
    ASSERT(segment->written == segment->size);
    segment->unload_index();
  }
  co_await remove_checkpoint_snapshots(log, rolled.next_base);
  std::erase_if(log.rolled, [&](const RolledSegment& one) { return one.segment == segment; });
  co_return Result<void>();
}

rt::Task<Result<void>> write_checkpoint(LogState& log) {
  note_checkpoint(log);
  const base::Offset offset = log.end;
  const base::SharedBytes snapshot = encode_producers(log.producer_state(), *log.store->loop);
  const std::uint64_t truncations = log.truncations;
  while (log.durable_end < offset && !log.failed()) co_await log.changed.wait();
  if (log.failed() || truncations != log.truncations) co_return Result<void>();
  CO_TRY(co_await write_deferred(&log));
  CO_TRY(co_await write_epochs(log));
  // A snapshot that nobody notes must not be whole: a truncation would leave it there.
  CO_TRY(co_await save_index(log, log.segments.back(),
                             {.path = log.file_path(offset, kProducerSnapshotSuffix),
                              .mode = rt::OpenMode::kCreateTruncate,
                              .bytes = snapshot}));
  note_producer_snapshot(log, offset);
  co_await remove_checkpoint_snapshots(log, offset);
  co_return Result<void>();
}

rt::Task<> maintain(LogState& log) {
  const Gate::Pass pass(log.gate);
  rt::Semaphore& slots = log.store->maintenance;
  co_await slots.acquire(1);
  Result<void> outcome;
  int attempt = 0;
  while (outcome && !log.failed() && !log.leaving()) {
    if (rolled_is_written(log)) {
      outcome = co_await finish_one(log);
    } else if (checkpoint_is_due(log)) {
      outcome = co_await write_checkpoint(log);
    } else {
      break;
    }
    if (outcome || !log.is_metadata) continue;
    if (co_await log.committer->make_space_for_metadata(outcome.error().io, attempt)) outcome = {};
    ++attempt;
  }
  slots.release(1);
  if (!outcome) log.fail_write(outcome.error());
  log.maintaining = false;
  log.wake();
}

}  // namespace

rt::Task<> StoreState::end_checkpoint_period() {
  if (!co_await rt::sleep_for(*loop, kCheckpointPeriod, scope.token())) co_return;
  ++checkpoint_period;
  for (const LogKey& key : std::exchange(checkpointed, {})) {
    const auto at = logs.find(key);
    if (at != logs.end()) start_maintenance(*at->second->state_);
  }
}

// The one before the last stays: a crash may have torn the last.
rt::Task<> remove_checkpoint_snapshots(LogState& log, base::Offset upto) {
  std::vector<base::Offset> going;
  for (const base::Offset offset : log.producer_snapshots) {
    const bool at_segment =
        std::ranges::binary_search(log.segments, offset, {}, &Segment::base_offset);
    if (offset < upto && !at_segment) going.push_back(offset);
  }
  if (!going.empty()) going.pop_back();
  for (const base::Offset offset : going) {
    co_await remove_producer_snapshots(log, offset, offset + 1);
  }
}

void start_maintenance(LogState& log) {
  if (log.maintaining || log.failed()) return;
  if (!rolled_is_written(log) && !checkpoint_is_due(log)) return;
  if (!log.is_open()) return;
  if (!log.gate.try_enter()) return;
  log.maintaining = true;
  log.store->scope.spawn(maintain(log));
}

void checkpoint_replayed_producers(LogState& log) {
  if (!log.prepared || log.segments.empty() || !log.rolled.empty()) return;
  if (log.producer_state().producers().empty()) return;
  const base::Offset saved =
      log.producer_snapshots.empty() ? base::Offset(0) : log.producer_snapshots.back();
  if (saved >= std::min(log.recovered_end, log.end)) return;
  log.bytes_since_checkpoint =
      std::max(log.bytes_since_checkpoint, log.store->options.checkpoint_bytes);
  start_maintenance(log);
}

rt::Task<Result<void>> finish_rolled(LogState& log) {
  while (rolled_is_written(log)) CO_TRY(co_await finish_one(log));
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
