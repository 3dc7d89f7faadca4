// Commit markers are held back while a consistent cut of the partitions is taken. HoldBudget limits
// such holds to a share of the time. It reads no clock, and has one owner.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace moldau::broker {

class HoldBudget {
 public:
  // Commit markers may be held back for 1/`parts` of the time. Unused time is saved up, to at most
  // `saved_max`.
  HoldBudget(int parts, base::Duration saved_max) : parts_(parts), saved_max_(saved_max) {}

  void charge(base::Instant began, base::Duration held) {
    paid_at_ = std::max(paid_at_, began) + held * parts_;
  }
  [[nodiscard]] base::Instant next_hold_at() const { return paid_at_ - saved_max_ * parts_; }

 private:
  int parts_;
  base::Duration saved_max_;
  base::Instant paid_at_;
};

}  // namespace moldau::broker
