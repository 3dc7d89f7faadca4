// The thresholds at which a controller decision (the metadata records of one operation) counts as
// large, and is divided into batches. The simulator sets them low.
#pragma once

#include <cstddef>

#include "controller/controller.h"

namespace moldau::broker {

struct LargeDecisions {
  // In a cluster with at least this many partitions, an operation that concerns all of them is
  // computed off the event loop.
  std::size_t partitions_min = 20'000;
  // The number of records in one batch. The largest number that a request may cause still fits into
  // one batch, together with the receipt record that follows them (see receipts.h).
  std::size_t batch_records = controller::kRecordsInDecisionMax + 1;
};

}  // namespace moldau::broker
