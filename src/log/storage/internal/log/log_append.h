// The part of an append that happens at once: space on the disk, places in the log, leader epochs,
// producer state, index entries, the tail. Nothing here waits or can fail half-way.
#pragma once

#include <span>

#include "base/ids.h"
#include "record/batch.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Whether the log takes appends now.
[[nodiscard]] Result<void> check_appendable(const LogState& log);
// Takes over batches whose offsets and epochs are final; they start at or after the log's end.
// Refuses them when the disk has no space for them.
[[nodiscard]] Result<void> append_batches(LogState& log, std::span<record::StoredBatch> batches);
// A new segment at `base`, unless one begins there; the active one is finished in the background.
void roll_to(LogState& log, base::Offset base);

}  // namespace moldau::storage::internal
