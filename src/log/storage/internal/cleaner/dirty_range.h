// What of a log compaction may work on, and how much it is worth: Kafka's rules. Clean is what an
// earlier run has seen; dirty what came since, up to the active segment, the last stable offset and
// min.compaction.lag.ms; only whole segments whose files are finished and on the disk. A log is due
// when the dirty part passes min.cleanable.dirty.ratio, or waits for longer than
// max.compaction.lag.ms. Source: storage/.../log/{LogCleanerManager,LogToClean}.java. The log's
// loop.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

struct DirtyRange {
  base::Offset from{0};                   // the first offset that no run has seen
  base::Offset upto{0};                   // where the first segment begins that must stay as it is
  std::vector<SegmentRef> segments;       // below `upto`
  std::uint64_t truncations = 0;          // of the log, before it was looked at
  base::Milliseconds64 protected_age{0};  // likewise
  std::uint64_t clean_bytes = 0;
  std::uint64_t dirty_bytes = 0;
  base::Timestamp oldest{-1};  // of the dirty part; -1: nothing is dirty
  bool due = false;
  bool hurried = false;  // an erasure waits for this run
  // When time alone may change what is due.
  base::Timestamp changes_at{INT64_MAX};

  [[nodiscard]] double ratio() const {
    if (dirty_bytes == 0) return 0;
    return static_cast<double>(dirty_bytes) / static_cast<double>(clean_bytes + dirty_bytes);
  }
};

// Whether compaction has seen all records below `upto`, and has removed those below `start`.
[[nodiscard]] bool is_clean(const LogState& log, base::Offset start, base::Offset upto);
// When the active segment is to be rolled for max.compaction.lag.ms, unless an append does that.
[[nodiscard]] base::Timestamp roll_deadline(const LogState& log);
// The log is prepared.
[[nodiscard]] rt::Task<Result<DirtyRange>> find_dirty(LogState& log);

}  // namespace moldau::storage::internal
