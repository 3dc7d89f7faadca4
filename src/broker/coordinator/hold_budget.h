// HoldBudget keeps the holds of commit markers to a share of the time. No clock; one owner.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace moldau::broker {

class HoldBudget {
 public:
  // Holds get one part of the time in `parts`, and can save up `saved_max` of it.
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
