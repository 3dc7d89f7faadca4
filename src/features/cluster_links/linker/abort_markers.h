// Ends the transactions of a mirror whose markers will never arrive. Any loop.
#pragma once

#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "logstate/producer_state.h"
#include "record/batch.h"

namespace moldau::linker {

// One for each open transaction, at the offsets from `first` on.
[[nodiscard]] std::vector<record::StoredBatch> abort_markers(
    const logstate::ProducerState& producers, base::Offset first, base::Timestamp now);

// Whether the log has producers that only markers can pass to its new writer. A marker takes an
// offset, and some readers of topics without transactions fail at such a gap.
[[nodiscard]] bool needs_promotion_markers(const logstate::ProducerState& producers,
                                           base::Offset promoted_at, base::Offset forked_at);
// What a promotion appends from `first` on: the aborts, and the marker that inherits the producers.
[[nodiscard]] std::vector<record::StoredBatch> promotion_markers(
    const logstate::ProducerState& producers, base::Offset first, base::Timestamp now,
    base::Offset forked_at);

// Aborts the open transactions of `purged` among `batches`, which follow offset `from`. A marker
// takes a free offset before its producer's next batch, or the place of that batch if it is an
// emptied marker. A transaction that meets neither has lost no marker here, and stays as it is.
// False when the free offsets are too few.
[[nodiscard]] bool insert_abort_markers(const logstate::ProducerState& producers,
                                        std::set<base::ProducerId> purged, base::Offset from,
                                        std::vector<record::StoredBatch>& batches);

}  // namespace moldau::linker
