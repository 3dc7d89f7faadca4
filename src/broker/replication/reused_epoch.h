// A controller quorum that was restored from a backup gives out leader epochs again, so two
// replicas can have different records at the same epoch and offset. A fetch compares only those
// numbers. But when a broker from before the restore returns, the controller raises its partitions'
// epochs by a large leap, so a follower compares batches with its leader before it fetches across
// such a leap. Used on the partition's loop.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "rt/task.h"

namespace moldau::broker {

class Partition;
class ReplicaManager;

// Reports whether a follower has to call compare_last_epoch() before it fetches. Its log must be
// prepared. It is false for a tiered log, which is compared with its store instead.
[[nodiscard]] bool may_end_in_reused_epoch(const ReplicaManager& replicas, Partition& partition);
// Reports whether a restored controller quorum may have given out `last`, the leader epoch of the
// follower's last record, a second time. `current` is the present leader epoch.
[[nodiscard]] bool may_be_reused(base::LeaderEpoch last, base::LeaderEpoch current, bool in_sync);

struct EpochComparison {
  enum class Kind : std::uint8_t { kNoDifference, kDifferent, kAskAgain };
  Kind kind = Kind::kNoDifference;
  base::Offset epoch_start{0};  // Where the compared epoch starts in the follower's log.
};

// Compares the follower's batches of the epoch of its last record with the leader's. A divergence
// that epochs and offsets show is left to the fetch, and yields kNoDifference.
[[nodiscard]] rt::Task<EpochComparison> compare_last_epoch(ReplicaManager* replicas,
                                                           Partition* partition,
                                                           base::BrokerId leader);

}  // namespace moldau::broker
