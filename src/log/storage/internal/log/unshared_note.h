// An empty file N.E.unshared says that no other replica has seen the record at offset N in leader
// epoch E, nor any behind it. The note is void once the log has another record there. The log's
// loop.
#pragma once

#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/log/note_files.h"

namespace moldau::storage::internal {

// Records a note that was found while the log is being loaded.
void take_unshared_note(LogState& log, const Note& found);
// Both are durable when they return. The caller keeps the log from moving.
[[nodiscard]] rt::Task<Result<void>> save_unshared_note(LogState* log);
[[nodiscard]] rt::Task<Result<void>> remove_unshared_notes(LogState* log);

}  // namespace moldau::storage::internal
