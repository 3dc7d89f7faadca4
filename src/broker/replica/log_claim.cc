#include "replica/log_claim.h"

#include <algorithm>

#include "base/planted.h"
#include "wire/tag_content.h"

namespace moldau::replica {
namespace {

constexpr std::size_t kClaimHeadBytes = (2 * sizeof(std::int64_t)) + sizeof(std::int32_t);
constexpr std::size_t kClaimedEpochBytes = sizeof(std::int32_t) + sizeof(std::int64_t);

}  // namespace

std::optional<LogClaim> claim_of(const logstate::LeaderEpochCache& epochs,
                                 base::Offset high_watermark, base::Offset end) {
  const std::vector<logstate::EpochEntry>& all = epochs.entries();
  const auto last = std::ranges::lower_bound(all, end, {}, &logstate::EpochEntry::start_offset);
  if (last == all.begin()) return std::nullopt;
  const auto count = std::min(last - all.begin(), static_cast<std::ptrdiff_t>(kClaimedEpochsMax));
  return LogClaim{.high_watermark = high_watermark, .end = end, .epochs = {last - count, last}};
}

// The first epoch outweighs no record of a later one.
LogClaim claim_of_emptied(std::optional<base::LeaderEpoch> epoch, base::Offset end) {
  return {.high_watermark = end,
          .end = end,
          .epochs = {{.epoch = epoch.value_or(base::LeaderEpoch(0)), .start_offset = end}}};
}

wire::UnknownTag claim_tag(const LogClaim& claim) {
  wire::Writer out;
  out.i64(claim.high_watermark.value());
  out.i64(claim.end.value());
  out.i32(static_cast<std::int32_t>(claim.epochs.size()));
  for (const logstate::EpochEntry& entry : claim.epochs) {
    out.i32(entry.epoch.value());
    out.i64(entry.start_offset.value());
  }
  if (claim.deleted_below > base::Offset(0)) out.i64(claim.deleted_below.value());
  return wire::finish_tag(kLogClaimTag, out);
}

std::optional<LogClaim> claim_in(const wire::UnknownTags& tags) {
  const base::SharedBytes content = wire::tag_content(tags, kLogClaimTag);
  if (content.size() < kClaimHeadBytes) return std::nullopt;
  wire::Reader in(content);
  LogClaim claim{.high_watermark = base::Offset(in.i64()), .end = base::Offset(in.i64())};
  const auto count = static_cast<std::uint32_t>(in.i32());
  if (count == 0 || count > kClaimedEpochsMax || in.remaining() < count * kClaimedEpochBytes) {
    return std::nullopt;
  }
  logstate::EpochEntry before;
  while (claim.epochs.size() < count) {
    const logstate::EpochEntry entry{.epoch = base::LeaderEpoch(in.i32()),
                                     .start_offset = base::Offset(in.i64())};
    if (entry.epoch <= before.epoch || entry.start_offset <= before.start_offset) {
      return std::nullopt;
    }
    before = claim.epochs.emplace_back(entry);
  }
  if (in.remaining() >= sizeof(std::int64_t)) claim.deleted_below = base::Offset(in.i64());
  if (before.start_offset > claim.end || claim.high_watermark > claim.end ||
      claim.deleted_below < base::Offset(0) || claim.deleted_below > claim.high_watermark) {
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
  if (facts.leader_trusted || facts.follower_offline) return false;
  // A later epoch alone proves nothing: a leader commits older records without writing its own.
  return !facts.leader_inherited || (facts.follower_eligible && facts.follower_newer);
}

}  // namespace moldau::replica
