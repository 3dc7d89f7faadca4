// A fork (a new topic made from the records that another had at some time) or a restored topic
// begins with batches from another topic. ForkEpochs says at which leader epoch the topic's own
// batches begin, and which producers of the other topic may continue to write. A value; any loop.
#pragma once

#include "base/ids.h"

namespace moldau::logstate {

struct ForkEpochs {
  base::LeaderEpoch first_own{0};  // batches of lower epochs came from another topic
  // A restored topic replaces the original, so producers that wrote in this leader epoch or later
  // may continue. kNoLeaderEpoch means that none may.
  base::LeaderEpoch inherited = base::kNoLeaderEpoch;

  [[nodiscard]] bool inherits() const { return inherited != base::kNoLeaderEpoch; }

  friend bool operator==(const ForkEpochs&, const ForkEpochs&) = default;
};

}  // namespace moldau::logstate
