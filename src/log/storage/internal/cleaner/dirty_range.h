// What of a log compaction may work on, and how much it is worth: Kafka's rules. Clean is what an
// earlier run has seen; dirty what came since, up to the active segment, the last stable offset and
// min.compaction.lag.ms; only whole segments whose files are finished and on the disk. A log is due
// when the dirty part passes min.cleanable.dirty.ratio, or waits for longer than
// max.compaction.lag.ms. Unlike in Kafka it is also due when a tombstone has waited too long for
// its first run (tombstone_search.h), or may be purged. Source:
// storage/.../log/{LogCleanerManager,LogToClean}.java. The log's loop.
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
  base::Offset from{0};  // the first offset that no run has seen
  base::Offset upto{0};  // where the first segment begins that must stay as it is
  // The run leaves the records from here on as they are, also in a segment that it rewrites.
  base::Offset untouched_from{INT64_MAX};
  std::vector<SegmentRef> segments;       // below `upto`
  std::uint64_t truncations = 0;          // of the log, before it was looked at
  base::Milliseconds64 protected_age{0};  // likewise
  std::uint64_t clean_bytes = 0;
  std::uint64_t dirty_bytes = 0;
  base::Timestamp oldest{-1};  // of the dirty part; -1: nothing is dirty
  bool due = false;
  bool hurried = false;            // an erasure waits for this run
  bool tombstone_overdue = false;  // for its first run
  bool tombstone_expired = false;  // a run would purge it
  bool searching = false;          // the search for tombstones has not finished
  // When time alone may change what is due.
  base::Timestamp changes_at{INT64_MAX};

  [[nodiscard]] double ratio() const {
    if (dirty_bytes == 0) return 0;
    return static_cast<double>(dirty_bytes) / static_cast<double>(clean_bytes + dirty_bytes);
  }
};

// Whether compaction has seen all records below `upto`, and has removed those below `start`.
[[nodiscard]] bool is_clean(const LogState& log, base::Offset start, base::Offset upto);
// When the active segment is to be rolled for max.compaction.lag.ms or for a tombstone, unless an
// append does that.
[[nodiscard]] rt::Task<Result<base::Timestamp>> roll_deadline(LogState& log);
// The offset below which a run may purge. Earlier runs have cleaned up to `first_dirty`.
[[nodiscard]] base::Offset purge_limit(const LogState& log, base::Offset first_dirty);
// The time that a run compares with the horizons of tombstones and markers.
[[nodiscard]] base::Timestamp purge_time(const LogState& log);
// When the segment's first batch was made, or else its file; -1 when it has no batch.
[[nodiscard]] rt::Task<Result<base::Timestamp>> first_time_of(LogState& log, SegmentRef segment);
// Does not overflow.
[[nodiscard]] base::Timestamp later_by(base::Timestamp time, std::int64_t ms);
// The log is prepared.
[[nodiscard]] rt::Task<Result<DirtyRange>> find_dirty(LogState& log);

}  // namespace moldau::storage::internal
