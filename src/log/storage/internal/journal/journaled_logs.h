// JournaledLogs knows which logs of one loop have entries in which region of the journal. A region
// is free once each of them has synced its own files. One sync of a log does for all its regions,
// so as soon as one log of the regions that are to be free needs it, all logs are synced, at one
// time: the file system takes many files at once
// (docs/internals/decisions/0014-many-syncs-at-once.md). While writes are deferred, only the logs
// of those regions are. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <vector>

#include "base/ids.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "storage/internal/log/log_state.h"
#include "storage/outage.h"

namespace moldau::storage::internal {

class JournaledLogs {
 public:
  JournaledLogs(StoreState& store, const Outage& outage);

  // The newest region has entries of the log, up to `end`.
  void add(std::uint64_t region, LogState& log, base::Offset end);
  // The log was opened while the journal still had its tail, up to this region.
  void adopt(std::uint64_t region, LogState& log);
  // The log is about to be destroyed. What it has in the journal is needed no more, unless its own
  // files could not be made whole: then the regions with it stay until the next start.
  void forget(LogState& log, bool files_whole);
  // A log's gate was closed and is open again.
  void gate_opened() { gate_opened_.notify_all(); }

  // How many logs take part: the most that one region has.
  [[nodiscard]] std::size_t count() const;

  // Makes the region and those before it free. Everything with entries in them is written to the
  // logs' files, or deferred. False when a write or sync failed, now or earlier: they stay.
  [[nodiscard]] rt::Task<bool> flush(std::uint64_t region);

 private:
  struct Listed {
    LogState* log = nullptr;  // null: gone
    base::Offset end{0};
  };
  struct Region {
    std::uint64_t number = 0;
    std::vector<Listed> logs;
  };
  // What sync_all() has under way.
  struct Syncing {
    std::size_t begun = 0;
    std::size_t running = 0;
    bool ok = true;
  };

  static void list(Region& region, LogState& log, base::Offset end);
  // Whether the log's files may lack what the region has of it.
  [[nodiscard]] static bool is_due(const Listed& listed);
  [[nodiscard]] bool is_due(std::uint64_t region) const;
  // Whether the region stays until the next start, with all that came after it. Once a sync has
  // failed no later one would say so again.
  [[nodiscard]] bool keeps(std::uint64_t region) const;
  [[nodiscard]] rt::Task<bool> sync_all(std::uint64_t last_region);
  [[nodiscard]] rt::Task<> sync(LogState& log, Syncing& syncing);
  void drop(std::uint64_t region);

  StoreState* store_;
  const Outage* outage_;  // of the directory
  std::deque<Region> regions_;
  // The oldest region with entries of a log that was closed before its files were whole.
  std::uint64_t kept_from_ = std::numeric_limits<std::uint64_t>::max();
  rt::Signal gate_opened_;
  rt::Signal synced_;
};

}  // namespace moldau::storage::internal
