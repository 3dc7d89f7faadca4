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

// A follower that is catching up holds purges back until it has made no progress for this long.
inline constexpr base::Duration kPurgeHoldMax = std::chrono::minutes(10);

// A follower's log before it appends what it has fetched.
struct FollowerLog {
  base::Offset end{0};
  bool has_records = false;
  bool has_open_transaction = false;
};

class PurgeMark {
 public:
  [[nodiscard]] base::Offset upto() const { return upto_; }
  void load(base::Offset stored) { upto_ = stored; }

  // --- For the cleaner
  // Only offsets below the result may be purged. Earlier runs have cleaned up to `first_dirty`.
  [[nodiscard]] base::Offset limit(base::Offset first_dirty, base::Instant now) const;
  // Before readers can miss them: offsets below `end` are purged.
  void raise(base::Offset end);

  // --- As the leader
  // After an unclean election the log may end below its mark, and those offsets are given again.
  void lead(base::Offset log_end);
  // Without the hold a slow copy would have to start again after each purge, and never end.
  void hold_for(base::BrokerId follower, base::Offset fetch_offset, base::Instant now);
  void release(base::BrokerId follower);

  // --- As a follower
  // False when the log must be emptied before it takes records of this leader.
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
  base::LeaderEpoch copy_epoch_{
      -1};                   // of the leader that sent the open transactions below the mark
  std::vector<Hold> holds_;  // at most one for each broker
};

}  // namespace moldau::storage::internal
