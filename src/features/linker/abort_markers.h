// Ends the transactions of a mirror whose markers will never arrive. Any loop.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "logstate/producer_state.h"
#include "record/batch.h"

namespace moldau::linker {

// One for each open transaction, at the offsets from `first` on.
[[nodiscard]] std::vector<record::StoredBatch> abort_markers(
    const logstate::ProducerState& producers, base::Offset first, base::Timestamp now);

}  // namespace moldau::linker
