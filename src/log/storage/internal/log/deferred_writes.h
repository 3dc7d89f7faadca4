// With moldau.log.defer, a group commit ("round") that goes through the journal does not write to
// segments. Its batches are durable in the journal, and stay in the tail cache (the newest batches,
// in memory) until one write takes many of them to their segment
// (docs/internals/decisions/0038-deferred-writes.md). DeferredWrites decides when that happens, for
// the logs that are committed together: when a log has enough deferred bytes, when the memory for
// them is short, or after deferred_time.
//
// A log defers only batches that fit into disk blocks which its segment has already
// (space_ahead.h), so that neither the later write nor a replay of the journal after a kill needs
// disk space for acknowledged records. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "rt/sync.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Writes the log's deferred batches, so that its files have all that was durable at the call. Other
// comments call this the barrier. Whoever syncs, scans, copies or shortens a segment that may still
// grow calls it first. A fetch need not, because it finds deferred batches in the tail cache. After
// an error the batches stay in the tail cache and in the journal. The caller may hold the log's
// Gate (gate.h) shared or exclusively, and the log may have failed.
[[nodiscard]] rt::Task<Result<void>> write_deferred(LogState* log);

class DeferredWrites {
 public:
  explicit DeferredWrites(StoreState& store);

  // Reports whether all of the log's unwritten batches may be deferred.
  [[nodiscard]] bool accepts(const LogState& log) const;
  // Defers the write of the log's next batches, which are already in the journal. `end_number` is
  // the number that follows the last of them in the tail cache, which numbers a log's batches.
  void add(LogState& log, std::uint64_t end_number);
  // Takes batches off the log's deferred ones once they have been written to their segment: those
  // whose number in the tail cache is below `end_number`.
  void remove(LogState& log, std::uint64_t end_number);
  // Drops the log's deferred batches without a write, before the log is destroyed.
  void forget(LogState& log);

  // Begins to write deferred batches to their segments if the memory for them is short, or if
  // nothing may be deferred any more.
  void relieve();
  // Reports whether the memory for deferred batches is full, so that the next commit round should
  // wait for room().
  [[nodiscard]] bool holds_up_rounds() const { return running_ > 0 && memory_ >= memory_max(); }
  [[nodiscard]] rt::Task<> room();
  // Calls write_deferred(), but waits first if too many logs are writing at once.
  [[nodiscard]] rt::Task<Result<void>> write_in_turn(LogState* log);

 private:
  [[nodiscard]] std::size_t memory_max() const;
  void begin_write(LogState& log);
  [[nodiscard]] rt::Task<> write_in_background(LogState* log);
  [[nodiscard]] rt::Task<> write_when_old();

  StoreState* store_;
  std::vector<LogState*> logs_;  // the logs that have deferred batches
  std::size_t memory_ = 0;
  std::size_t running_ = 0;  // the number of running tasks that begin_write() has started
  std::size_t owed_;         // to write_when_old(), in fractions of a write
  bool watches_age_ = false;
  rt::Semaphore turns_;
  rt::Signal changed_;
};

}  // namespace moldau::storage::internal
