// ReplicationThrottle limits the bytes a second that a node sends to, or takes as, replicas that
// are out of sync and marked as throttled (KIP-73). All loops share one for each direction. Links
// between clusters pace themselves with it too. Any loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "base/time.h"

namespace moldau::broker {

class ReplicationThrottle {
 public:
  // Sets the rate. A new rate also cancels the wait that the old one has imposed: an operator who
  // lifts a throttle expects the move to speed up at once.
  void set_rate(std::int64_t bytes_a_second) {
    if (rate_.exchange(bytes_a_second, std::memory_order_relaxed) == bytes_a_second) return;
    free_at_.store(0, std::memory_order_relaxed);
  }

  [[nodiscard]] std::int64_t rate() const { return rate_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool has_limit() const { return rate() != kNoLimit; }

  // No throttled bytes may move before this instant.
  [[nodiscard]] base::Instant free_at() const {
    return base::Instant{base::Duration(free_at_.load(std::memory_order_relaxed))};
  }

  // Counts bytes that have moved, and postpones free_at() by their time at the present rate.
  void charge(std::size_t bytes, base::Instant now) {
    const std::int64_t rate = rate_.load(std::memory_order_relaxed);
    if (rate == kNoLimit) return;
    // A fetch has less than 2^31 bytes, so the product fits.
    const std::int64_t cost = static_cast<std::int64_t>(bytes) *
                              base::Duration(std::chrono::seconds(1)).count() /
                              std::max<std::int64_t>(rate, 1);
    const std::int64_t earliest = (now - kBurst).since_start.count();
    std::int64_t seen = free_at_.load(std::memory_order_relaxed);
    while (!free_at_.compare_exchange_weak(seen, std::max(seen, earliest) + cost,
                                           std::memory_order_relaxed)) {
    }
  }

 private:
  static constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();
  // Unused time counts up to this much, so that the pauses between fetches do not lower the rate.
  static constexpr base::Duration kBurst = std::chrono::seconds(1);

  std::atomic<std::int64_t> rate_ = kNoLimit;
  std::atomic<std::int64_t> free_at_ = 0;
};

struct ReplicationThrottles {
  ReplicationThrottle leader;
  ReplicationThrottle follower;
  // Limits replicas that are being added to moldau.balance.rate, once `balancing` has been set.
  ReplicationThrottle new_replicas;
  // Whether the balancer is moving replicas, as the active controller has last reported.
  std::atomic<bool> balancing = false;
  // Whether moldau.balance.enable has a value, be it false.
  std::atomic<bool> balancing_is_set = false;
  ReplicationThrottle tier_copy;
  ReplicationThrottle tier_fetch;
};

}  // namespace moldau::broker
