// JoiningReplicas are the partitions of a fetch session whose follower is outside the ISR. Each
// fetch is their next chance to join it, even if nothing has changed. After a restart that is all
// of a follower's partitions, and a look at all for each fetch would leave the loop no time to let
// them join. So many of them are looked at only after a pause that grows with their number. One
// loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::broker {

class JoiningReplicas {
 public:
  // Up to this many partitions are examined with each fetch, without a pause.
  static constexpr std::size_t kFew = 1'000;
  static constexpr base::Duration kPauseForEach = std::chrono::microseconds(50);

  void add(const base::TopicIdPartition& id) { ids_.push_back(id); }
  [[nodiscard]] bool empty() const { return ids_.empty(); }
  // Removes and returns all partitions, or none while the pause lasts.
  [[nodiscard]] std::vector<base::TopicIdPartition> take_due(base::Instant now) {
    if (ids_.size() > kFew && now < taken_at_ + kPauseForEach * std::ssize(ids_)) return {};
    taken_at_ = now;
    return std::exchange(ids_, {});
  }

 private:
  std::vector<base::TopicIdPartition> ids_;
  base::Instant taken_at_;
};

}  // namespace moldau::broker
