// A follower whose log has records that its leader lacks sends the leader a claim, a summary of its
// log, before it truncates. The records may be committed: a leader that has just started cannot
// tell whether it has crashed or runs on an older copy of its disk, and a follower's high watermark
// lags behind what producers had acknowledged. So the replica with the longer log becomes the
// leader whenever that loses no committed record. The claim goes to the leader, because only the
// leader can stop committing until the controller has decided. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"
#include "wire/replication_tags.h"

namespace moldau::replica {

// The most leader epochs that a claim lists. The decoder rejects a claim with more: see
// schema/own/tags/replication.tags.
inline constexpr std::size_t kClaimedEpochsMax = 256;

// A follower's description of its log. The functions below never return one with empty `epochs`.
using LogClaim = wire::LogClaimBody;

// Returns the claim of a log that ends at `end`, or nullopt if none of its records has a leader
// epoch.
[[nodiscard]] std::optional<LogClaim> claim_of(const logstate::LeaderEpochCache& epochs,
                                               base::Offset high_watermark, base::Offset end);
// Returns the claim of a log without records, whose start offset and end offset are both `end`.
// `epoch` is a leader epoch in which the log had reached `end`, if the log knows one.
[[nodiscard]] LogClaim claim_of_emptied(std::optional<base::LeaderEpoch> epoch, base::Offset end);
[[nodiscard]] wire::UnknownTag claim_tag(const LogClaim& claim);
// Returns the claim in a Fetch request's tagged fields, or nullopt if it is absent or malformed.
[[nodiscard]] std::optional<LogClaim> claim_in(const wire::UnknownTags& tags);

// The offset below which the claimed log and the leader's have the same records.
[[nodiscard]] base::Offset common_end(const LogClaim& claim,
                                      const logstate::LeaderEpochCache& leader_epochs,
                                      base::Offset leader_end);

// The facts from which a leader decides on a follower's claim. "Records" below means only those
// from common_end() on, where the two logs differ.
struct ClaimFacts {
  // The leader knows that one of its records is committed.
  bool leader_committed = false;
  // The leader has records from before it became the leader, which may be committed.
  bool leader_inherited = false;
  // Since it started, the leader's process has seen that its log is complete, and so that its disk
  // is not an older copy.
  bool leader_trusted = false;
  // The leader comes from an unclean election that an operator or the topic's
  // unclean.leader.election.enable has asked for.
  bool leader_overrules = false;
  // The follower knows that one of its records is committed.
  bool follower_committed = false;
  // The follower's last leader epoch is above the epochs of all records that the leader has from
  // before it became the leader.
  bool follower_newer = false;
  // The follower is in the ISR or the ELR, so it lacks no committed record.
  bool follower_eligible = false;
  // The follower's disk has failed, is empty or was restored, so its records prove nothing.
  bool follower_lost = false;
  // A cluster link may have truncated the follower's records from the leader's log on purpose,
  // while the follower was away.
  bool cut_on_purpose = false;
};

// Returns true if the leader must give up its role because of the claim, and false if the follower
// must truncate.
[[nodiscard]] bool upholds_claim(const ClaimFacts& facts);

}  // namespace moldau::replica
