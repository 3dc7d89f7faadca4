// An empty file N.E.unshared says that no other replica has seen the record at offset N in leader
// epoch E, nor any behind it. The note is void once the log has another record there. The log's
// loop.
#pragma once

#include <string_view>

#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// For each file of a log that is being loaded.
void take_unshared_note(LogState& log, std::string_view name);
// Both are durable when they return. The caller keeps the log from moving.
[[nodiscard]] rt::Task<Result<void>> save_unshared_note(LogState* log);
[[nodiscard]] rt::Task<Result<void>> remove_unshared_notes(LogState* log);

}  // namespace moldau::storage::internal
