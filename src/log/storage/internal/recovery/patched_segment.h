// Writes a copy of a finished segment, in which batches from other replicas replace the
// placeholders for lost records (storage/holes.h). Use on the log's loop.
#pragma once

#include <vector>

#include "rt/task.h"
#include "storage/error.h"
#include "storage/holes.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Returns the new segment, open, with its files synced under the names that replace_segments()
// expects. Fails with kRecordListTooLarge if the result would not fit into one file.
[[nodiscard]] rt::Task<Result<SegmentRef>> write_patched_segment(LogState* log, SegmentRef old,
                                                                 const std::vector<Patch>* patches);

}  // namespace moldau::storage::internal
