// Sets aside the records that a truncation is about to cut off (storage/dropped_files.h). A segment
// that goes whole gets a second name, which takes no space; of the one that is cut, the rest is
// copied. The log itself does not change, so a crash leaves at worst records in both places, and a
// repetition finds its files there. The log's loop.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "rt/task.h"
#include "storage/dropped_files.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

struct DroppedTail {
  SegmentRef cut;  // null: all segments go
  std::uint64_t position = 0;
  base::Offset from{0};
};

// Durable when it returns. After an error, such as a full disk, the log must not be cut. The caller
// has stopped the appends, and has not entered the gate.
[[nodiscard]] rt::Task<Result<void>> keep_dropped(LogState* log, DroppedTail tail, Keep keep);

// What a deletion takes: the segments before `cut`, and that one up to the position.
struct DroppedHead {
  SegmentRef cut;
  std::uint64_t position = 0;
  base::Offset upto{0};
};

// As keep_dropped(), but the caller has entered the gate, and appends may go on.
[[nodiscard]] rt::Task<Result<void>> keep_head(LogState* log, DroppedHead head);

}  // namespace moldau::storage::internal
