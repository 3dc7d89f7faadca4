// A quorum that was restored from a backup gives out leader epochs again, so two replicas can have
// different records at the same epoch and offset. A fetch compares only those numbers. But a broker
// of the other history comes back only with a leap of its partitions' epochs, so a follower
// compares batches with its leader before it fetches across such a leap. The partition's loop.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "rt/task.h"

namespace moldau::broker {

class Partition;
class ReplicaManager;

// Of a follower whose log is prepared. A tiered log is compared with its store instead.
[[nodiscard]] bool may_end_in_reused_epoch(const ReplicaManager& replicas, Partition& partition);
// `last`: of the follower's last record.
[[nodiscard]] bool may_be_reused(base::LeaderEpoch last, base::LeaderEpoch current, bool in_sync);

struct EpochComparison {
  enum class Kind : std::uint8_t { kNoDifference, kDifferent, kAskAgain };
  Kind kind = Kind::kNoDifference;
  base::Offset epoch_start{0};  // in the follower's log
};

// Of the epoch of the follower's last record. It leaves to the fetch what the numbers show.
[[nodiscard]] rt::Task<EpochComparison> compare_last_epoch(ReplicaManager* replicas,
                                                           Partition* partition,
                                                           base::BrokerId leader);

}  // namespace moldau::broker
