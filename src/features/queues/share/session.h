// A share session: the partitions that a member fetches from one broker, and the epoch of its next
// request. Leaders and the gateway keep them. Pure. Source: KIP-932, ShareSession.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "base/ids.h"

namespace moldau::share {

inline constexpr std::int32_t kOpeningEpoch = 0;
inline constexpr std::int32_t kFinalEpoch = -1;
// What the gateway sends to leaders in place of the client's other epochs. With the second one all
// partitions count as new, because a leader may not have heard that they had left the session.
inline constexpr std::int32_t kRelayedEpoch = 1;
inline constexpr std::int32_t kRelayedAnewEpoch = 2;
inline constexpr std::size_t kSessionPartitionsMax = 10'000;

using Partitions = std::vector<base::TopicIdPartition>;

class Session {
 public:
  // False for another epoch than the next one: INVALID_SHARE_SESSION_EPOCH.
  [[nodiscard]] bool advance(std::int32_t epoch) {
    if (epoch != epoch_) return false;
    epoch_ = epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : epoch_ + 1;
    return true;
  }
  // Returns those that are new, in order. The lists may have any order and repeats.
  Partitions update(Partitions named, Partitions forgotten);
  // The same, and forgets all that are not named.
  Partitions replace(Partitions named);

  // In order.
  [[nodiscard]] const Partitions& partitions() const { return partitions_; }

 private:
  std::int32_t epoch_ = 1;
  Partitions partitions_;
};

}  // namespace moldau::share
