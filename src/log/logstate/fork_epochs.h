// Where the own batches of a fork or a restored topic begin, and what becomes of the producers
// before them. A value; any loop.
#pragma once

#include "base/ids.h"

namespace moldau::logstate {

struct ForkEpochs {
  base::LeaderEpoch first_own{0};  // batches of lower epochs came from another topic
  // A restored topic takes the other one's place, so the producers from this epoch on may go on.
  base::LeaderEpoch inherited = base::kNoLeaderEpoch;

  [[nodiscard]] bool inherits() const { return inherited != base::kNoLeaderEpoch; }

  friend bool operator==(const ForkEpochs&, const ForkEpochs&) = default;
};

}  // namespace moldau::logstate
