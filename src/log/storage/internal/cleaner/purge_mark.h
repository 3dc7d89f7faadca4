// Compaction purges a tombstone or a transaction marker when delete.retention.ms has passed. A
// replica that has older records, and not yet that tombstone or marker, can then no longer catch
// up: it would keep a deleted key or an open transaction. PurgeMark is the offset by which such a
// replica is recognised. A log with the mark P promises:
//   - it has purged nothing at or above P;
//   - it has no record that a tombstone below P deletes;
//   - P changes with every purge.
// To keep tombstones until every replica has them would not do: a replica can fall back later, by
// damage or a new disk, and a dead one would keep them for ever.
// Pure; the log's loop. compaction_note.h stores the mark.
#pragma once

#include <chrono>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::storage::internal {

// A follower that is catching up delays purges until it has made no progress for this long.
inline constexpr base::Duration kPurgeHoldMax = std::chrono::minutes(10);

// The state of a follower's log before it appends what it has fetched.
struct FollowerLog {
  base::Offset end{0};
  bool has_records = false;
  bool has_open_transaction = false;
};

class PurgeMark {
 public:
  // Returns the mark, P above; 0 if the log has never purged.
  [[nodiscard]] base::Offset upto() const { return upto_; }
  void load(base::Offset stored) { upto_ = stored; }

  // Returns the offset below which the cleaner may purge; 0 if it may purge nothing. Earlier runs
  // have cleaned up to `first_dirty`.
  [[nodiscard]] base::Offset limit(base::Offset first_dirty, base::Instant now) const;
  // Records that offsets below `end` are purged. Call it before readers can miss those records.
  void raise(base::Offset end);

  // Lowers the mark to `log_end` if it is higher. After an unclean election the log may end below
  // its mark, and those offsets are assigned again.
  void lead(base::Offset log_end);
  // Keeps the cleaner from purging at or above the follower's fetch offset, for kPurgeHoldMax after
  // that offset last changed. Otherwise a slow follower would have to start its copy again after
  // each purge, and never finish.
  void hold_for(base::BrokerId follower, base::Offset fetch_offset, base::Instant now);
  void release(base::BrokerId follower);

  // Adjusts the mark before the log appends fetched records. Returns false if the log must be
  // emptied before it takes records of this leader.
  [[nodiscard]] bool follow(base::Offset leader_mark, base::LeaderEpoch leader_epoch,
                            const FollowerLog& log);
  void truncated() { copy_epoch_ = base::kNoLeaderEpoch; }

 private:
  struct Hold {
    base::BrokerId follower;
    base::Offset from;
    base::Instant until;
  };

  base::Offset upto_{0};
  // The epoch of the leader that sent the open transactions below the mark; -1 if unknown.
  base::LeaderEpoch copy_epoch_{-1};
  std::vector<Hold> holds_;  // at most one for each broker
};

}  // namespace moldau::storage::internal
