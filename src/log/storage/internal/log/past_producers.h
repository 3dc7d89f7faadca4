// Rebuilds the producer state that a log had at an earlier offset, from a snapshot and the batches
// behind it. One loop.
#pragma once

#include "base/ids.h"
#include "logstate/producer_state.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Returns the newest snapshot that is not above `offset`, or `producers` if they are as new. A
// snapshot that cannot be used only makes the walk from there longer.
[[nodiscard]] rt::Task<logstate::ProducerState> newest_producers(LogState* log,
                                                                 logstate::ProducerState producers,
                                                                 base::Offset offset);

// Applies the batches that begin below `end`, which must have been written to their segments.
// With `only`, it applies the batches of that producer alone.
[[nodiscard]] rt::Task<Result<void>> replay_producers(LogState* log,
                                                      logstate::ProducerState* producers,
                                                      base::Offset end,
                                                      base::ProducerId only = base::kNoProducerId);

}  // namespace moldau::storage::internal
