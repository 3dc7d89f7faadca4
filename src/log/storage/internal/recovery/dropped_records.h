// Saves the records that a truncation is about to remove in separate files
// (storage/dropped_files.h). A segment that is removed entirely gets a second name, which takes no
// space. From the segment that is truncated, the removed part is copied. The log itself does not
// change, so a crash at worst leaves records in both places, and a second attempt finds its files
// there. Use on the log's loop.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "rt/task.h"
#include "storage/dropped_files.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// The records that a truncation removes: those of the segment `cut` from the byte `position` on,
// and all later segments. `from` is the offset at that position.
struct DroppedTail {
  SegmentRef cut;  // null if all segments are removed
  std::uint64_t position = 0;
  base::Offset from{0};
};

// Saves the records of `tail`, durably. After an error, such as a full disk, the log must not be
// truncated. The caller has stopped the appends, and has not entered the log's Gate (the lock on
// its files; gate.h).
[[nodiscard]] rt::Task<Result<void>> keep_dropped(LogState* log, DroppedTail tail, Keep keep);

// The records that a deletion at the log's start removes: the segments before `cut`, and `cut`
// itself up to `position`.
struct DroppedHead {
  SegmentRef cut;
  std::uint64_t position = 0;
  base::Offset upto{0};
};

// Saves the records of `head`, durably. Unlike with keep_dropped(), the caller has entered the
// log's Gate (gate.h), and appends may continue.
[[nodiscard]] rt::Task<Result<void>> keep_head(LogState* log, DroppedHead head);

}  // namespace moldau::storage::internal
