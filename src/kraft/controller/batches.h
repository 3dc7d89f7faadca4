// Divides a decision (the records of one controller operation) that is too large for one batch. The
// controller may fail after any batch, and its successor, which may be Apache
// Kafka, knows nothing of the rest. So each batch has to leave a state from which the ordinary
// rules can continue:
//
//   1. First come the records that are correct on their own, such as a change that leaves its
//      partition with an active leader: the partition is served whether or not the departing broker
//      is fenced later.
//   2. The others take effect together or not at all: the broker's own record, and the partitions
//      that lose or gain a leader with it. Without the fencing, nothing would ever give those
//      partitions their leader back. They are one batch, or else a metadata transaction (KIP-868),
//      which every successor aborts if it finds it open.
//
// Whatever caused the decision is then still there, and the successor decides again.
#pragma once

#include <cstddef>
#include <vector>

#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::controller {

// Reorders `records`, which were computed from `image`, adds the markers of a metadata transaction
// if one is needed, and returns the sizes of the batches. The last record is in the last batch, so
// a request's receipt record is never aborted. `batch_max` is at least 2. Before metadata.version
// 3.6-IV1 there are no transactions, so the records that belong together are written in batches of
// up to kRecordsInCreationMax records.
[[nodiscard]] std::vector<std::size_t> divide(const metadata::Image& image,
                                              std::vector<metadata::Record>& records,
                                              std::size_t batch_max);

}  // namespace moldau::controller
