// Only what a consumer has committed in the mirror, as it is now, stands against the source.
#include "links/group_plan.h"

namespace moldau::links {

OffsetVerdict judge_offset(const GroupOffset& wanted, const OffsetHere* here,
                           std::optional<base::Offset> wanted_before,
                           base::Timestamp mirror_since) {
  if (here == nullptr) return OffsetVerdict::kCommit;
  if (here->committed == wanted) return OffsetVerdict::kSame;
  if (here->committed.offset < wanted.offset) return OffsetVerdict::kCommit;
  if (here->origin && (here->origin->copied || here->origin->committed_at < mirror_since)) {
    return OffsetVerdict::kCommit;
  }
  // Copies that release 0.3.0 has made or stored bear no mark.
  if (!here->has_epoch && wanted_before == here->committed.offset) return OffsetVerdict::kCommit;
  return here->committed.offset == wanted.offset ? OffsetVerdict::kSame
                                                 : OffsetVerdict::kReadFurther;
}

}  // namespace moldau::links
