// When a decision counts as large, and how it is divided. The simulator makes these sizes small.
#pragma once

#include <cstddef>

#include "controller/controller.h"

namespace moldau::broker {

struct LargeDecisions {
  // From so many partitions on, a decision about all of them is made off the loop.
  std::size_t partitions_min = 20'000;
  // With a receipt behind them, the most records that a request may name stay one batch.
  std::size_t batch_records = controller::kRecordsInDecisionMax + 1;
};

}  // namespace moldau::broker
