// No checksum covers the leader epoch of a batch, so batches from the disk are compared with the
// log's epoch cache. A batch that contradicts the cache alone is served with the cache's epoch. Two
// neighbours in order outvote the cache, whose file has no checksum either. Segments are never
// changed, so a wrong verdict costs no record. The log's loop.
#pragma once

#include <cstddef>
#include <vector>

#include "base/bytes.h"
#include "record/batch.h"
#include "rt/task.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

struct DoubtedBatch {
  std::size_t position = 0;  // in the bytes that were read
  record::BatchHeader header;
};

// Those of the whole `batches` that contradict the cache, and that no neighbour among them
// supports.
[[nodiscard]] std::vector<DoubtedBatch> find_doubted_epochs(const LogState& log,
                                                            const base::SharedBytes& batches);

// A copy of `batches` with the damaged epochs corrected. It reads the neighbours of the first and
// the last batch, and means nothing when the log was truncated meanwhile.
[[nodiscard]] rt::Task<base::SharedBytes> correct_epochs(LogState* log, base::SharedBytes batches,
                                                         std::vector<DoubtedBatch> doubted);

}  // namespace moldau::storage::internal
