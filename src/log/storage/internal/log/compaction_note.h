// A fork, and a lookup as of a past time, must know how far compaction has progressed. The
// cleaner's checkpoint shows that only after a complete run on this replica. For a run that did not
// finish, and for the gaps that a follower got from its leader, the empty file N.compacting does.
// The empty file N.purged stores the log's PurgeMark. See note_files.h. Use on the log's loop.
#pragma once

#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Records that records below `upto` may have made compaction remove older ones. The note is durable
// after the next sync of the log's directory.
[[nodiscard]] rt::Task<Result<void>> note_compacting(LogState* log, base::Offset upto);
// Like note_compacting(), but changes only memory. The note is made durable before the next batch
// is written.
void note_compacting_later(LogState& log, base::Offset upto);
// Makes the .compacting and .purged files match the state in memory, durably. The log's directory
// must exist.
[[nodiscard]] rt::Task<Result<void>> save_compaction_notes(LogState* log);
// Removes the .compacting files whose offsets are less than `below`.
[[nodiscard]] rt::Task<> remove_compacting_notes(LogState* log, base::Offset below);

}  // namespace moldau::storage::internal
