// The empty file N.E.unshared says that no other replica has seen the record at offset N in leader
// epoch E, nor any later record. The note has no meaning once the log has another record at N. See
// note_files.h. Use on the log's loop.
#pragma once

#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/log/note_files.h"

namespace moldau::storage::internal {

// Records in `log` an N.E.unshared file that was found while the log is being loaded.
void take_unshared_note(LogState& log, const Note& found);
// save_unshared_note() creates the N.E.unshared file for LogState::unshared, and
// remove_unshared_notes() removes all such files. The change is durable when they return. The
// caller must keep the log from moving to another directory.
[[nodiscard]] rt::Task<Result<void>> save_unshared_note(LogState* log);
[[nodiscard]] rt::Task<Result<void>> remove_unshared_notes(LogState* log);

}  // namespace moldau::storage::internal
