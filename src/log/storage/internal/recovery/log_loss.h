// A replica remembers that damage destroyed records by the empty file N.lost, where N is the first
// lost offset. The file is created before the damage is taken out. It stays until the log is
// truncated so that the records are fetched again, or until they are given up. Without it a
// repaired log would look complete, and could lead. Use on the log's loop.
#pragma once

#include <string>

#include "base/ids.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Creates the .lost file durably, in the directory of a log that is not open.
[[nodiscard]] rt::Task<Result<void>> write_loss(rt::Disk* disk, std::string directory,
                                                base::Offset from);

// Creates the .lost file of an open log durably, and notifies the log's listener.
[[nodiscard]] rt::Task<Result<void>> remember_loss(LogState* log, base::Offset from);
// Removes the .lost files at and above `from`, durably.
[[nodiscard]] rt::Task<Result<void>> forget_losses(LogState* log, base::Offset from);

}  // namespace moldau::storage::internal
