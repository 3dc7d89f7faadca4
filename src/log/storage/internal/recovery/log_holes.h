// Finds and fills the holes of a log: offsets whose records were lost to damage (storage/holes.h).
// The empty file N.wanted says that the segment with offset N may have holes for which other
// replicas are still to be asked. Unlike N.lost (log_loss.h), it does not keep the replica from
// leading. N.gone takes its place when no replica has the records, since only a read of the whole
// log would find the hole again.
//
// A filled segment is written as a new file, and replaces the old one as a compacted segment does.
// The producer snapshots and transaction indexes are then rebuilt. Holes are filled only while the
// log has a .lost file, so a start that finds both .lost and .wanted rebuilds them again. Use on
// the log's loop.
#pragma once

#include <vector>

#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/holes.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Returns the log's holes, by scanning the segments that the .lost and .wanted files name. If this
// or fill_holes() fails with kCorruptMessage, it may succeed after the damaged bytes have been
// taken out of the segment (log_mending.h).
[[nodiscard]] rt::Task<Result<Holes>> find_holes(LogState* log);
// Replaces placeholders by the batches of `patches`, which must ascend and lie in one segment.
[[nodiscard]] rt::Task<Result<void>> fill_holes(LogState* log, const std::vector<Patch>* patches,
                                                base::Offset compacted_upto);

// Records that other replicas are to be asked for the lost records of the segment at `offset`. It
// changes only memory; save_wanted() creates the .wanted file.
void note_wanted_later(LogState& log, base::Offset offset);
// Creates the .wanted files that note_wanted_later() has recorded only in memory, durably.
[[nodiscard]] rt::Task<Result<void>> save_wanted(LogState* log);
[[nodiscard]] rt::Task<Result<void>> forget_wanted(LogState* log, std::vector<base::Offset> notes);

// Creates a .gone file for each offset, durably.
[[nodiscard]] rt::Task<Result<void>> note_gone(LogState* log, std::vector<base::Offset> offsets);
// Removes the .gone files at and above `from`, and those below the log start offset.
[[nodiscard]] rt::Task<Result<void>> forget_gone(LogState* log, base::Offset from);

}  // namespace moldau::storage::internal
