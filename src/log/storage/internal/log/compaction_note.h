// A fork and a lookup as of a time have to know how far compaction has got. The cleaner's
// checkpoint tells that only after a whole run on this replica. For a run that did not end, and for
// the gaps that a follower got from its leader, the name of an empty file does. Another such name
// holds the log's PurgeMark. The log's loop.
#pragma once

#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Durable with the next sync of the log's directory.
[[nodiscard]] rt::Task<Result<void>> note_compacting(LogState* log, base::Offset upto);
// Durable before the next batch is written.
void note_compacting_later(LogState& log, base::Offset upto);
// Makes both notes say what memory does, durably. The log's directory exists.
[[nodiscard]] rt::Task<Result<void>> save_compaction_notes(LogState* log);
// Removes the notes of offsets below this.
[[nodiscard]] rt::Task<> remove_compacting_notes(LogState* log, base::Offset below);

}  // namespace moldau::storage::internal
