// What a replica remembers of records that damage took: an empty file with the first lost offset in
// its name, from before the damage is taken out until the records are truncated away to be fetched
// again, or given up. Without it a mended log looks whole, and could lead. The log's loop.
#pragma once

#include <string>

#include "base/ids.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// The file alone, for a log that is not open.
[[nodiscard]] rt::Task<Result<void>> write_loss(rt::Disk* disk, std::string directory,
                                                base::Offset from);

// Both are durable when they return.
[[nodiscard]] rt::Task<Result<void>> remember_loss(LogState* log, base::Offset from);
// Those at and above `from`.
[[nodiscard]] rt::Task<Result<void>> forget_losses(LogState* log, base::Offset from);

}  // namespace moldau::storage::internal
