// Writes a finished segment anew, with patches in the place of its placeholders. The log's loop.
#pragma once

#include <vector>

#include "rt/task.h"
#include "storage/error.h"
#include "storage/holes.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// The new segment is open, and its files are synced under the names that replace_segments() takes.
// kRecordListTooLarge: it would not fit into one file.
[[nodiscard]] rt::Task<Result<SegmentRef>> write_patched_segment(LogState* log, SegmentRef old,
                                                                 const std::vector<Patch>* patches);

}  // namespace moldau::storage::internal
