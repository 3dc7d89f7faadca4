#include "io/internal/idle_policy.h"

namespace moldau::io::internal {

bool IdlePolicy::look(base::Instant now, base::Duration stolen) {
  const Look look{.at = now, .stolen = stolen};
  if (finding_ == Finding::kNone) {
    if (completes(kSlowToWake, look)) find(Finding::kSlow, now);
  } else if (now - found_at_ >= kFindingHolds) {
    find(Finding::kNone, now);
  } else if (finding_ == Finding::kSlow && completes(kRationed, look)) {
    find(Finding::kRationed, now);
  }
  last_ = look;
  return finding_ == Finding::kSlow;
}

bool IdlePolicy::completes(const Streak& streak, const Look& look) {
  const bool counts =
      last_ && look.at - last_->at <= kAnswerHolds &&
      (look.stolen - last_->stolen) * 1000 > (look.at - last_->at) * streak.permille;
  in_a_row_ = counts ? in_a_row_ + 1 : 0;
  return in_a_row_ >= streak.looks;
}

void IdlePolicy::find(Finding finding, base::Instant now) {
  finding_ = finding;
  found_at_ = now;
  in_a_row_ = 0;
}

}  // namespace moldau::io::internal
