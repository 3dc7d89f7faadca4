// With moldau.log.defer a journaled round does not write to segments. Its batches are durable in
// the journal, and stay in the tail cache until one write takes many of them to their segment
// (docs/internals/decisions/0038-deferred-writes.md). DeferredWrites decides when, for the logs of
// one committer: when a log has enough, when their memory is short, or after deferred_time.
//
// A log defers only into blocks that its segment has already (space_ahead.h), so that neither this
// write nor a replay after a kill needs space for acknowledged records. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "rt/sync.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// The barrier: afterwards the log's files have all that was durable at the call. Whoever syncs,
// scans, copies or shortens a segment that may still grow passes it. A fetch need not, because it
// finds deferred batches in the tail cache. After an error they stay there, and in the journal.
// It works with the gate passed or closed, and on a log that has failed.
[[nodiscard]] rt::Task<Result<void>> write_deferred(LogState* log);

class DeferredWrites {
 public:
  explicit DeferredWrites(StoreState& store);

  // Whether all of the log's unwritten batches may be deferred.
  [[nodiscard]] bool accepts(const LogState& log) const;
  // The journal has the log's next batches, up to that number in the tail.
  void add(LogState& log, std::uint64_t end_number);
  // The segment has the log's batches below that number.
  void remove(LogState& log, std::uint64_t end_number);
  // The log is about to be destroyed.
  void forget(LogState& log);

  // Begins writes if memory is short, or if nothing may be deferred any more.
  void relieve();
  // Whether the next round should wait for room().
  [[nodiscard]] bool holds_up_rounds() const { return running_ > 0 && memory_ >= memory_max(); }
  [[nodiscard]] rt::Task<> room();
  // The barrier for one of many logs.
  [[nodiscard]] rt::Task<Result<void>> write_in_turn(LogState* log);

 private:
  [[nodiscard]] std::size_t memory_max() const;
  void begin_write(LogState& log);
  [[nodiscard]] rt::Task<> write_in_background(LogState* log);
  [[nodiscard]] rt::Task<> write_when_old();

  StoreState* store_;
  std::vector<LogState*> logs_;  // with deferred batches
  std::size_t memory_ = 0;
  std::size_t running_ = 0;  // tasks of begin_write()
  bool watches_age_ = false;
  rt::Semaphore turns_;
  rt::Signal changed_;
};

}  // namespace moldau::storage::internal
