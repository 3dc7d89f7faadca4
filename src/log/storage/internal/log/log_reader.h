// Reading batches back: from the tail cache at once, or from a segment file. Only whole batches
// below the caller's bound are returned, and of those from the disk the checksums were checked,
// now or lately (checked_spans.h): what is damaged is taken out of the log (log_mending.h), and the
// read goes on behind it. A read that waited for the disk looks again when the log was truncated or
// its segment replaced meanwhile.
#pragma once

#include <optional>
#include <vector>

#include "storage/error.h"
#include "storage/internal/log/log_state.h"
#include "storage/log.h"

namespace moldau::storage::internal {

[[nodiscard]] std::optional<Result<ReadResult>> read_from_tail(const LogState& log,
                                                               const ReadRequest& request);
[[nodiscard]] rt::Task<Result<ReadResult>> read_from_disk(LogState& log, ReadRequest request);
// The header of the batch that holds `offset`, or of the next one; nothing at the end. Not a read
// that keeps a log in the page cache.
[[nodiscard]] rt::Task<Result<std::optional<record::BatchHeader>>> read_header(LogState& log,
                                                                               base::Offset offset);

// An offset of the segment at or before the first record whose timestamp is larger.
[[nodiscard]] rt::Task<Result<base::Offset>> offset_before_timestamp(LogState& log,
                                                                     SegmentRef segment,
                                                                     base::Timestamp timestamp);

// Sees to it that the largest timestamp of a segment that is not active is known. Of one that is
// deleted meanwhile it may not be.
[[nodiscard]] rt::Task<Result<void>> learn_largest(LogState& log, SegmentRef segment);

// See Log::read_part().
[[nodiscard]] rt::Task<std::optional<BatchPart>> read_batch_part(LogState* log, base::Offset offset,
                                                                 std::size_t position,
                                                                 std::size_t size);

}  // namespace moldau::storage::internal
