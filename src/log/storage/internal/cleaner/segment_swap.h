// Putting a segment that compaction has written in the place of those it was made from, in Kafka's
// steps and names, so that a start after a crash at any moment, ours or Apache Kafka's, finds
// either the old ones or the new one:
//   1. The new files are there as N.log.cleaned and so on, synced.          Before: nothing
//   happened.
//   2. They are renamed to .swap. With the last one of them it is decided.
//   3. The old files are renamed to .deleted.
//   4. The new ones lose their .swap.
// The directory is synced between the steps: names may become durable in any order. Readers go on
// meanwhile. Source: storage/.../log/{LocalLog,LogLoader}.java. The log's loop.
#pragma once

#include <optional>
#include <vector>

#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Step 1, once all batches are in `file` and in the segment's index: everything of the new segment
// is on the disk afterwards, under its names for now.
[[nodiscard]] rt::Task<Result<void>> finish_replacement(LogState* log, SegmentRef fresh,
                                                        rt::FileRef file,
                                                        std::vector<logstate::AbortedTxn> txns);

// `old`: finished segments of the log that follow each other; `fresh` begins where they do;
// `truncations`: of the log, before they were read. `removal`: if `fresh` lacks records of them.
// False when the log was changed since, or the removal is barred; the new files are gone then. The
// log has failed when an error comes after the decision.
[[nodiscard]] rt::Task<Result<bool>> replace_segments(
    LogState& log, std::vector<SegmentRef> old, SegmentRef fresh, std::uint64_t truncations,
    std::optional<Removal> removal = std::nullopt);

// Removes N.log.cleaned and what belongs to it.
[[nodiscard]] rt::Task<> discard_cleaned(LogState& log, base::Offset base);

// At a start: ends a replacement that was decided, and takes back any other.
[[nodiscard]] rt::Task<Result<void>> settle_replacements(LogState& log);

// Whether the name is one of a file that settle_replacements() sees to.
[[nodiscard]] bool is_of_replacement(std::string_view name);

}  // namespace moldau::storage::internal
