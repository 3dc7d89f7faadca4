// A follower that has more than its leader objects before it truncates. A leader that has just
// started cannot tell a crash from an older copy of its disk, and a follower's high watermark lags
// behind what producers were told. So the longer log leads whenever that costs no committed record.
// The objection goes through the leader, because only the leader can stop committing until the
// controller has decided. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"
#include "wire/replication_tags.h"

namespace moldau::replica {

// The decoder rejects more epochs: see schema/own/tags/replication.tags.
inline constexpr std::size_t kClaimedEpochsMax = 256;

// A follower's description of its log. The functions below never return one with empty `epochs`.
using LogClaim = wire::LogClaimBody;

// Nothing when no record of the log has an epoch.
[[nodiscard]] std::optional<LogClaim> claim_of(const logstate::LeaderEpochCache& epochs,
                                               base::Offset high_watermark, base::Offset end);
// Of a log that starts at its end. `epoch`: one in which it had come that far, if it knows any.
[[nodiscard]] LogClaim claim_of_emptied(std::optional<base::LeaderEpoch> epoch, base::Offset end);
[[nodiscard]] wire::UnknownTag claim_tag(const LogClaim& claim);
// Nothing when the field is absent or malformed.
[[nodiscard]] std::optional<LogClaim> claim_in(const wire::UnknownTags& tags);

// The offset below which the claimed log and the leader's have the same records.
[[nodiscard]] base::Offset common_end(const LogClaim& claim,
                                      const logstate::LeaderEpochCache& leader_epochs,
                                      base::Offset leader_end);

// Each is about the records from the common end on.
struct ClaimFacts {
  bool leader_committed = false;    // the leader knows that one of its own is committed
  bool leader_inherited = false;    // it has some from before it led, which may be committed
  bool leader_trusted = false;      // its process has seen that its log is complete
  bool leader_overrules = false;    // an operator or the topic's setting has asked for it
  bool follower_committed = false;  // the follower knows that one of its own is committed
  bool follower_newer = false;      // its last epoch is above that of all inherited records
  bool follower_eligible = false;   // it is in the ISR or ELR, so it lacks no committed record
  bool follower_offline = false;    // the metadata says so
  bool cut_on_purpose = false;      // a link may have cut them off while the follower was away
};

// Whether the follower shall lead. Otherwise it truncates.
[[nodiscard]] bool upholds_claim(const ClaimFacts& facts);

}  // namespace moldau::replica
