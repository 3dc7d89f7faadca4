// Finds the holes of a log (storage/holes.h), and fills them. An empty file N.wanted says that the
// segment with offset N may have holes for which other replicas are still to be asked. Unlike a
// loss it does not keep the replica from leading. N.gone follows it when none has the records,
// since only a read of the whole log would find the hole again.
//
// A filled segment is written anew, and takes the place of the old one as compaction's do. What
// follows from the batches is then rebuilt. Filling happens only while the log has a loss, so a
// start that finds both notes rebuilds that again. The log's loop.
#pragma once

#include <vector>

#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/holes.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// kCorruptMessage from either: mending may help.
[[nodiscard]] rt::Task<Result<Holes>> find_holes(LogState* log);
// The patches ascend, and lie in one segment.
[[nodiscard]] rt::Task<Result<void>> fill_holes(LogState* log, const std::vector<Patch>* patches,
                                                base::Offset compacted_upto);

void want_later(LogState& log, base::Offset offset);
// Writes the notes that only memory has, durably.
[[nodiscard]] rt::Task<Result<void>> save_wanted(LogState* log);
[[nodiscard]] rt::Task<Result<void>> forget_wanted(LogState* log, std::vector<base::Offset> notes);

[[nodiscard]] rt::Task<Result<void>> note_gone(LogState* log, std::vector<base::Offset> offsets);
// Those at and above `from`, and those below the log's start.
[[nodiscard]] rt::Task<Result<void>> forget_gone(LogState* log, base::Offset from);

}  // namespace moldau::storage::internal
