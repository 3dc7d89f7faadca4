// Decisions of a replica's recovery. The main one is the next step of a replica whose log has lost
// records, and that has withdrawn: it has reported itself as offline. Such a replica drops records
// only when another one leads, and leads only when no complete copy may return. Time is no input:
// no wait makes it safe to give up committed records. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace moldau::replica {

// The partition's metadata, once it shows this replica as offline.
struct RepairFacts {
  base::BrokerId self;
  bool has_leader = false;
  std::vector<base::BrokerId> isr;
  std::vector<base::BrokerId> eligible;  // the ELR
  bool unclean_election = false;         // unclean.leader.election.enable
  // This replica has fetched since the last change of its directory, which raised the partition
  // epoch. So the controller may still accept an ISR expansion that rests on its present log end.
  bool may_be_joining = false;
  // The replicas from which this one has taken all that they have and it lacked.
  std::vector<base::BrokerId> exhausted;
  bool is_filled = false;        // All records that this replica knows to have lost are back.
  bool awaits_response = false;  // A replica on a running broker has not responded yet.
};

enum class RepairStep : std::uint8_t {
  kWaitForCopy,     // a replica with all committed records may return
  kAskAgain,        // ask the other replicas for the lost records once more
  kGoOnWhole,       // all lost records are back, so forget the loss
  kLeadWithLoss,    // go online, so that the controller can elect this replica
  kLeaveIsr,        // withdraw again: a late ISR change has added this replica
  kLeaveElr,        // report the directory as lost, before the truncation drops committed records
  kFenceJoin,       // report another offline directory, so that an ISR expansion in flight fails
  kCopyFromLeader,  // fill the holes, or else truncate to the first one
};

// Returns the other replicas that the controller may elect cleanly, and that may have more than
// this one.
[[nodiscard]] std::vector<base::BrokerId> other_candidates(const RepairFacts& facts);
[[nodiscard]] RepairStep next_repair_step(const RepairFacts& facts);

// What a leader knows when a follower reports deleted records that the leader still has.
struct MissedDeletion {
  std::size_t followers = 0;
  std::size_t agreeing = 0;  // the followers whose logs start later than the leader's
  bool still_held = false;   // an in-sync follower still has the last of those records
};

// Reports whether the leader deletes the records too.
[[nodiscard]] bool may_repeat(const MissedDeletion& deletion);

}  // namespace moldau::replica
