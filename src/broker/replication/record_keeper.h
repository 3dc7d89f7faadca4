// RecordKeeper tracks which other replicas have this replica's records. From that it decides what
// is set aside, in files outside the log (storage/aside_file.h), before the log is truncated,
// emptied or deleted. Used on the partition's loop only.
#pragma once

#include <vector>

#include "base/ids.h"
#include "replica/missing_start.h"
#include "replica/replica.h"
#include "replication/partition_feature.h"
#include "replication/partition_part.h"
#include "storage/dropped_files.h"

namespace moldau::broker {

class RecordKeeper : private PartitionPart {
 public:
  using PartitionPart::PartitionPart;

  // Returns how the records that the truncation removes are to be saved.
  [[nodiscard]] storage::Keep keep_for(const Truncation& truncation) const;
  // Reports whether the remaining replicas may lack records of this one, which is being removed.
  // Call it before Partition::stop().
  [[nodiscard]] bool may_be_only_copy() const;
  // Returns what the broker's features (cluster links) know about whether this log is a copy of one
  // in another cluster, and about truncations that they make to match that log.
  [[nodiscard]] CopyFacts copy_facts() const;

  // Returns the offsets before the log start whose files are missing, although nobody deleted their
  // records. Followers delete only what lies below that range. The log must be open.
  [[nodiscard]] replica::MissingStart missing_start() const;
  // The leader's missing_start(), as its last Fetch response gave it.
  [[nodiscard]] const replica::MissingStart& missing_on_leader() const {
    return missing_on_leader_;
  }
  void set_missing_on_leader(replica::MissingStart missing) { missing_on_leader_ = missing; }

  // Reports whether this log has lost records through damage. Another replica may still have them,
  // even one that was asked for them already: after compaction, its batches may not have fitted
  // into the gap in this log.
  [[nodiscard]] bool is_incomplete() const;
  // Stores what the leader or a follower has last reported as its own is_incomplete().
  void note_incomplete(base::BrokerId other, bool incomplete);

  // To be called when the leader has found that this log does not diverge from its own.
  void matched_leader();
  // Records in `holders_` that the members of the ISR, and those of the `proposed` ISR, have all
  // committed records. may_be_only_copy() relies on that.
  void note_holders(const replica::AlterPartition* proposed = nullptr);

 private:
  base::LeaderEpoch matched_in_{-1};  // the last epoch whose leader had all of this log
  base::LeaderEpoch holders_in_{-1};  // the epoch in which `holders_` was last updated
  // The brokers, with their broker epochs, that had all committed records of this log in the leader
  // epoch `holders_in_`.
  std::vector<replica::IsrMember> holders_;
  std::vector<base::BrokerId> incomplete_;  // the other replicas that report lost records
  replica::MissingStart missing_on_leader_;
};

}  // namespace moldau::broker
