// A quorum that was restored from a backup gives out leader epochs again, so two replicas can have
// different records at the same epoch and offset. A fetch compares only those numbers. But a broker
// of the other history comes back only with a leap of its partitions' epochs, so a follower
// compares batches with its leader before it fetches across such a leap. The partition's loop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "rt/task.h"

namespace moldau::broker {

class Partition;
class ReplicaManager;

// Of a follower whose log is prepared. A tiered log is compared with its store instead.
[[nodiscard]] bool may_end_in_reused_epoch(const ReplicaManager& replicas, Partition& partition);
// `last`: of the follower's last record.
[[nodiscard]] bool may_be_reused(base::LeaderEpoch last, base::LeaderEpoch current, bool in_sync);

// Of two batches that share an offset. Compaction keeps a batch's offsets and its producer.
[[nodiscard]] bool are_different_writes(const record::BatchHeader& a, const record::BatchHeader& b);

struct BatchComparison {
  std::optional<bool> different;  // nothing: no intact batches share an offset
  bool damaged = false;
  std::optional<base::Offset> next;  // where both logs have to be read on
};

// Of what two logs have from the same offset on.
[[nodiscard]] BatchComparison compare_batches(const base::SharedBytes& own,
                                              const base::SharedBytes& theirs);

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
