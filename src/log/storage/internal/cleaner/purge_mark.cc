// When a log may purge, and when a follower has to copy its leader's log afresh.
#include "storage/internal/cleaner/purge_mark.h"

#include <algorithm>

namespace moldau::storage::internal {

base::Offset PurgeMark::limit(base::Offset first_dirty, base::Instant now) const {
  base::Offset limit = first_dirty;
  for (const Hold& hold : holds_) {
    if (now < hold.until) limit = std::min(limit, hold.from);
  }
  // Any purge raises the mark, which must not pass the limit.
  return limit > upto_ ? limit : base::Offset(0);
}

// A marker goes when its last record has been overwritten, so it may lie far below the mark.
void PurgeMark::raise(base::Offset end) { upto_ = std::max(upto_ + 1, end); }

void PurgeMark::lead(base::Offset log_end) { upto_ = std::min(upto_, log_end); }

void PurgeMark::hold_for(base::BrokerId follower, base::Offset fetch_offset, base::Instant now) {
  const Hold hold{.follower = follower, .from = fetch_offset, .until = now + kPurgeHoldMax};
  const auto known = std::ranges::find(holds_, follower, &Hold::follower);
  if (known == holds_.end()) {
    holds_.push_back(hold);
  } else if (known->from != fetch_offset) {
    *known = hold;
  }
}

void PurgeMark::release(base::BrokerId follower) {
  std::erase_if(holds_, [follower](const Hold& hold) { return hold.follower == follower; });
}

bool PurgeMark::follow(base::Offset leader_mark, base::LeaderEpoch leader_epoch,
                       const FollowerLog& log) {
  holds_.clear();
  if (log.end >= leader_mark) {
    // This leader may send records that the one before had removed.
    upto_ = std::min(upto_, log.end);
    return true;
  }
  const bool same_mark = upto_ == leader_mark;
  if (log.has_records && !same_mark) return false;
  // Two logs with the same mark may still differ in the markers that they have purged.
  if (log.has_open_transaction && (!same_mark || copy_epoch_ != leader_epoch)) return false;
  upto_ = leader_mark;
  copy_epoch_ = leader_epoch;
  return true;
}

}  // namespace moldau::storage::internal
