// Decides whether a replica saves the records that a truncation removes, and for how long. Pure;
// any loop. It is not part of the module `replica`, which may not include storage.
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "replica/missing_start.h"
#include "storage/dropped_files.h"

namespace moldau::broker {

struct KeepFacts {
  base::Offset truncate_to{0};
  bool everything = false;  // the log is emptied, and starts anew at `truncate_to`
  bool for_damage = false;  // this replica drops its own damage, in order to fetch again

  base::Offset log_start{0};
  base::Offset log_end{0};
  base::Offset high_watermark{0};
  bool has_unshared = false;  // the log has records that it has never sent to a follower
  // An attempt to restart the log from tiered storage (RemoteLog::begin_at()) was interrupted.
  bool half_seeded = false;

  bool unclean_leader = false;              // the leader comes from an unclean election
  replica::MissingStart missing_on_leader;  // offsets whose files the leader has lost
  // The log is a copy of one in a cluster link's source cluster, which has the records too.
  bool is_copy = false;
  // The source cluster's log may lack the records below this offset.
  base::Offset copied_from{0};
};

[[nodiscard]] inline storage::Keep what_to_keep(const KeepFacts& facts) {
  using enum storage::Keep;
  if (facts.for_damage) return kCommitted;
  const base::Offset first_removed = std::max(facts.truncate_to, facts.log_start);
  if (first_removed < facts.copied_from) return kCommitted;
  if (facts.everything) {
    if (facts.missing_on_leader.overlaps(facts.log_start, facts.log_end)) return kCommitted;
    // The leader has deleted these offsets, or the store has them. A log that is copied afresh
    // instead relies on records of the leader that may turn out to be damaged.
    const bool given_up = facts.truncate_to >= facts.log_end && !facts.has_unshared;
    return given_up || facts.half_seeded ? kNothing : kUnconfirmed;
  }
  // This replica's high watermark may be stale, and only a clean leader proves that it was not.
  const bool committed = facts.unclean_leader || first_removed < facts.high_watermark;
  return committed && !facts.is_copy ? kCommitted : kUnconfirmed;
}

}  // namespace moldau::broker
