// What the schedule of one share partition takes of the memory for groups. It counts in the pool
// of loaded share partitions, in their unit.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/pool_owner.h"
#include "share/schedule.h"
#include "share_leader/loop_shares.h"

namespace moldau::broker::share_leader {

// So many records fit into a share partition's own unit, so a group advances without memory.
inline constexpr std::size_t kScheduledRecordsFree = 64;

class ScheduleCharge {
 public:
  ScheduleCharge(NodeShares& node, base::PoolOwner owner) : node_(&node), owner_(owner) {}

  [[nodiscard]] std::size_t records() const {
    return kScheduledRecordsFree + (units_ * kRecordsInUnit);
  }
  // False, with no change, when the pool has no room. Its last quarter stays for share partitions.
  bool set(std::size_t records) {
    const std::size_t beyond = records - std::min(records, kScheduledRecordsFree);
    const std::size_t units = (beyond + kRecordsInUnit - 1) / kRecordsInUnit;
    if (units == units_) return true;
    if (units < units_) {
      node_->loaded_reserve.gave_back(owner_, units_ - units);
      node_->loaded -= units_ - units;
    } else if (node_->loaded + units - units_ > node_->loaded_max / 4 * 3 ||
               !node_->loaded_reserve.try_take(owner_, units - units_, node_->loaded,
                                               node_->loaded_max)) {
      return false;
    }
    node_->of_schedules += units - units_;
    units_ = units;
    return true;
  }

 private:
  static constexpr std::size_t kRecordsInUnit =
      kSharePartitionBytes / share::Schedule::kRecordBytes;

  NodeShares* node_;
  base::PoolOwner owner_;
  std::size_t units_ = 0;
};

}  // namespace moldau::broker::share_leader
