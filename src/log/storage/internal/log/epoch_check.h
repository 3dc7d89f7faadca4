// No checksum covers the leader epoch of a batch, so batches from the disk are compared with the
// log's leader epoch cache. If one batch alone contradicts the cache, it is served with the cache's
// epoch. If a neighbouring batch supports it, the two outvote the cache, whose file has no checksum
// either. Segments are never changed, so a wrong decision costs no record. Use on the log's loop.
#pragma once

#include <cstddef>
#include <vector>

#include "base/bytes.h"
#include "record/batch.h"
#include "rt/task.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

struct SuspectBatch {
  std::size_t position = 0;  // the batch's position in the bytes that were read
  record::BatchHeader header;
};

// Returns the batches that contradict the cache, and that no neighbour within `batches` supports.
// `batches` holds complete batches.
[[nodiscard]] std::vector<SuspectBatch> find_suspect_epochs(const LogState& log,
                                                            const base::SharedBytes& batches);

// Returns a copy of `batches` with the damaged epochs corrected. It reads the neighbours of the
// first and the last batch. The result is meaningless if the log was truncated during the call.
[[nodiscard]] rt::Task<base::SharedBytes> correct_epochs(LogState* log, base::SharedBytes batches,
                                                         std::vector<SuspectBatch> doubted);

}  // namespace moldau::storage::internal
