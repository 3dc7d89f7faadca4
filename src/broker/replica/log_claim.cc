#include "replica/log_claim.h"

#include <algorithm>

#include "base/planted.h"

namespace moldau::replica {

std::optional<LogClaim> claim_of(const logstate::LeaderEpochCache& epochs,
                                 base::Offset high_watermark, base::Offset end) {
  const std::vector<logstate::EpochEntry>& all = epochs.entries();
  const auto last = std::ranges::lower_bound(all, end, {}, &logstate::EpochEntry::start_offset);
  if (last == all.begin()) return std::nullopt;
  const auto count = std::min(last - all.begin(), static_cast<std::ptrdiff_t>(kClaimedEpochsMax));
  LogClaim claim{.high_watermark = high_watermark, .end = end};
  claim.epochs.reserve(static_cast<std::size_t>(count));
  for (auto entry = last - count; entry != last; ++entry) {
    claim.epochs.push_back({.epoch = entry->epoch, .start_offset = entry->start_offset});
  }
  return claim;
}

// The first epoch outweighs no record of a later one.
LogClaim claim_of_emptied(std::optional<base::LeaderEpoch> epoch, base::Offset end) {
  return {.high_watermark = end,
          .end = end,
          .epochs = {{.epoch = epoch.value_or(base::LeaderEpoch(0)), .start_offset = end}}};
}

wire::UnknownTag claim_tag(const LogClaim& claim) { return wire::log_claim_body_tag(claim); }

std::optional<LogClaim> claim_in(const wire::UnknownTags& tags) {
  std::optional<LogClaim> claim = wire::log_claim_body_in(tags);
  if (!claim || claim->epochs.empty()) return std::nullopt;
  wire::ClaimedEpoch before;
  for (const wire::ClaimedEpoch& entry : claim->epochs) {
    if (entry.epoch <= before.epoch || entry.start_offset <= before.start_offset) {
      return std::nullopt;
    }
    before = entry;
  }
  if (before.start_offset > claim->end || claim->high_watermark > claim->end ||
      claim->deleted_below < base::Offset(0) || claim->deleted_below > claim->high_watermark) {
    return std::nullopt;
  }
  return claim;
}

base::Offset common_end(const LogClaim& claim, const logstate::LeaderEpochCache& leader_epochs,
                        base::Offset leader_end) {
  base::Offset end = claim.end;
  for (auto entry = claim.epochs.rbegin(); entry != claim.epochs.rend(); ++entry) {
    const logstate::EpochEndOffset own = leader_epochs.end_offset_for(entry->epoch, leader_end);
    end = std::min(end, own.end_offset == base::kNoOffset ? leader_end : own.end_offset);
    if (own.epoch == entry->epoch && end > entry->start_offset) return end;
    end = std::min(end, entry->start_offset);
  }
  return end;
}

bool upholds_claim(const ClaimFacts& facts) {
  if (base::planted(base::PlantedBug::kClaimNeverUpheld)) return false;
  if (facts.leader_overrules || facts.leader_committed) return false;
  if (facts.cut_on_purpose && !facts.follower_eligible) return false;
  if (facts.follower_committed) {
    return !facts.leader_inherited || facts.follower_eligible || facts.follower_newer;
  }
  // After most failovers a follower has a few records that nobody was told of.
  if (facts.leader_trusted || facts.follower_lost) return false;
  // A later epoch alone proves nothing: a leader commits older records without writing its own.
  return !facts.leader_inherited || (facts.follower_eligible && facts.follower_newer);
}

}  // namespace moldau::replica
