#include "linker/abort_markers.h"

#include <algorithm>
#include <utility>

#include "record/control.h"

namespace moldau::linker {

std::vector<record::StoredBatch> abort_markers(const logstate::ProducerState& producers,
                                               base::Offset first, base::Timestamp now) {
  std::vector<record::StoredBatch> markers;
  for (const auto& [began, id] : producers.open_transactions()) {
    const logstate::ProducerEntry& entry = *producers.find(id);
    markers.push_back(
        record::end_txn_batch({.committed = false,
                               .coordinator_epoch = std::max(entry.coordinator_epoch, 0),
                               .producer_id = id,
                               .producer_epoch = entry.epoch,
                               .timestamp = now}));
    markers.back().header.base_offset = std::exchange(first, first + 1);
  }
  return markers;
}

}  // namespace moldau::linker
