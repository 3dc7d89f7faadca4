// Divides a decision that is too large for one batch. The controller may fail after any batch, and
// its successor, which may be an older release or Apache Kafka, knows nothing of the rest. So each
// batch has to leave a state from which the ordinary rules go on:
//
//   1. First come the records that are right by themselves. Such is a change that leaves its
//      partition with an active leader: whether the departing broker is fenced later or stays, the
//      partition is served.
//   2. The others take effect together or not at all: the broker's own record, and the partitions
//      that lose their leader with it or get one. Without the fencing, nothing would ever give
//      those their leader back. They are one batch, or else a metadata transaction (KIP-868), which
//      every successor aborts if it finds it open.
//
// Whatever caused the decision is then still there, and the successor decides anew.
#pragma once

#include <cstddef>
#include <vector>

#include "metadata/image.h"
#include "metadata/record.h"

namespace moldau::controller {

// Orders `records`, which were decided on `image`, adds a transaction's markers where it needs one,
// and returns the sizes of the batches. The last record is in the last batch, so a receipt is never
// aborted. `batch_max` is at least 2. Before metadata.version 3.6-IV1 there are no transactions:
// there the second part has batches of up to kRecordsInCreationMax records.
[[nodiscard]] std::vector<std::size_t> divide(const metadata::Image& image,
                                              std::vector<metadata::Record>& records,
                                              std::size_t batch_max);

}  // namespace moldau::controller
