// SpaceShare is how one loop's appends use a SpaceBudget, the count of a disk's free bytes. While
// the disk has ample room, the share takes and settles bytes in steps, so that small batches write
// to no memory that the loops share. Bytes that the share holds count as taken, so the budget errs
// towards a full disk, by at most two steps for each share. One loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/internal/dirs/space_budget.h"

namespace moldau::storage::internal {

class SpaceShare {
 public:
  explicit SpaceShare(SpaceBudget& budget)
      : budget_(&budget), step_(std::min(kStepMax, budget.reserve_bytes() / kStepsInReserve)) {}

  // take() reserves bytes for a write, and returns false if the disk has too little room. settle()
  // reports that reserved bytes are on the disk, or never will be.
  [[nodiscard]] bool take(std::uint64_t bytes, SpaceUse use) {
    if (budget_->full()) return budget_->take(bytes, use);
    if (bytes > ahead_) {
      if (!budget_->take(bytes + step_ - ahead_, SpaceUse::kOptional)) {
        return budget_->take(bytes, use);
      }
      ahead_ = bytes + step_;
    }
    ahead_ -= bytes;
    return true;
  }
  void settle(std::uint64_t bytes) {
    unsettled_ += bytes;
    if (unsettled_ >= step_) budget_->settle(std::exchange(unsettled_, 0));
  }

 private:
  static constexpr std::uint64_t kStepMax = std::uint64_t{64} << 10;
  static constexpr std::uint64_t kStepsInReserve = 1024;

  SpaceBudget* budget_;
  std::uint64_t step_;
  std::uint64_t ahead_ = 0;
  std::uint64_t unsettled_ = 0;
};

}  // namespace moldau::storage::internal
