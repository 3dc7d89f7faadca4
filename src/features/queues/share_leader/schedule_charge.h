// What the waiting records of one share partition take of the memory for groups. It counts in the
// pool of loaded share partitions, in their unit.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/pool_owner.h"
#include "share/schedule.h"
#include "share_leader/loop_shares.h"

namespace moldau::broker::share_leader {

// So many runs fit into a share partition's own unit, so a group advances without memory.
inline constexpr std::size_t kScheduledRunsFree = 64;

class ScheduleCharge {
 public:
  // The eighths of the pool that may be in use afterwards. So records that wait leave memory for
  // those in work, and these for further share partitions.
  enum class Purpose : std::uint8_t { kWaiting = 5, kWork = 6 };

  ScheduleCharge(NodeShares& node, base::PoolOwner owner) : node_(&node), owner_(owner) {}

  [[nodiscard]] std::size_t runs() const { return kScheduledRunsFree + (units_ * kRunsInUnit); }
  // False, with no change, when the pool has no room.
  bool set(std::size_t runs, Purpose purpose = Purpose::kWork) {
    const std::size_t beyond = runs - std::min(runs, kScheduledRunsFree);
    const std::size_t units = (beyond + kRunsInUnit - 1) / kRunsInUnit;
    if (units == units_) return true;
    if (units < units_) {
      node_->loaded_reserve.gave_back(owner_, units_ - units);
      node_->loaded -= units_ - units;
    } else if (node_->loaded + units - units_ >
                   node_->loaded_max / 8 * std::to_underlying(purpose) ||
               !node_->loaded_reserve.try_take(owner_, units - units_, node_->loaded,
                                               node_->loaded_max)) {
      return false;
    }
    node_->of_schedules += units - units_;
    units_ = units;
    return true;
  }

 private:
  static constexpr std::size_t kRunsInUnit = kSharePartitionBytes / share::Schedule::kRunBytes;

  NodeShares* node_;
  base::PoolOwner owner_;
  std::size_t units_ = 0;
};

}  // namespace moldau::broker::share_leader
