// The ends of transactions that lay where a segment is damaged. Without them these would be open
// for ever, and readers of committed records would wait there; behind an aborted one they would
// leave out what its producer wrote later. So what stands in the place of the damaged bytes ends
// them again. Which were aborted the segment's transaction index says; the others are known by the
// bytes, as far as these still look like a marker. Any loop.
#pragma once

#include <vector>

#include "base/ids.h"
#include "record/placeholder.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/recovery/damage.h"

namespace moldau::storage::internal {

struct LostMarker {
  base::Offset offset{0};
  record::EndedTxn txn;
};

// In order, within the range's offsets. Nothing is changed.
[[nodiscard]] rt::Task<Result<std::vector<LostMarker>>> find_lost_markers(rt::Disk& disk,
                                                                          rt::FileRef segment,
                                                                          DamagedRange range);

}  // namespace moldau::storage::internal
