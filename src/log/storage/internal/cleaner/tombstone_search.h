// Reads a compacted log for its tombstones, into LogState::tombstones. Neither the append path nor
// a file keeps that knowledge, so each process reads a record once at most: a clean one after the
// start, a dirty one when it has waited for tombstone_wait(). The log's loop.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// What the searches of one loop read between two pauses of the cleaner.
inline constexpr std::uint64_t kSearchedBytesInPassMax = std::uint64_t{128} << 20;

// A run rewrites the whole log. Time alone causes none sooner than this, which grows with its size.
[[nodiscard]] base::Milliseconds64 rewrite_pause(const LogState& log);
// How long a tombstone waits for its first run: segment.ms or rewrite_pause(), and at most a week.
[[nodiscard]] base::Milliseconds64 tombstone_wait(const LogState& log);
// When that wait ends for the tombstones of the segment.
[[nodiscard]] rt::Task<Result<base::Timestamp>> end_of_tombstone_wait(LogState* state,
                                                                      SegmentRef segment);
// Continues the search of a prepared log, as far as StoreState::search_bytes_left allows. Returns
// when time alone gives it more to read, which is in the past if it has not finished.
[[nodiscard]] rt::Task<Result<base::Timestamp>> search_tombstones(LogState* state);

}  // namespace moldau::storage::internal
