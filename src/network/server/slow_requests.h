// SlowRequests tells of requests that took longer than moldau.slow.request.ms, each in one line of
// the log with where the time went. What a request waits for on purpose (new records, other members
// of a group) is not counted. On a bad day a loop writes kSlowLinesMax lines in each
// kSlowLinesPeriod and says how many it left out. One loop, but for set_threshold().
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "server/request_stats.h"
#include "wire/api_key.h"

namespace moldau::broker {

inline constexpr std::uint32_t kSlowLinesMax = 5;
inline constexpr base::Duration kSlowLinesPeriod = std::chrono::seconds(10);

// A request that is served, as its connection remembers it.
struct ServedRequest {
  wire::ApiKey api_key{};
  std::int16_t api_version = 0;
  bool is_follower_fetch = false;  // known once it is ready
  bool is_relayed = false;         // another broker has had it from the client
  base::CorrelationId correlation_id;
  std::string client_id;
  base::Instant arrived;
  base::Instant began;
  base::Instant ready;
  // Of the time between these two: until what was produced is on disk, and on purpose.
  base::Duration committing{0};
  base::Duration waiting{0};

  // `sending`: when the answer's turn came.
  [[nodiscard]] PhaseTimes phases(base::Instant sending, base::Instant sent) const;
};

class SlowRequests {
 public:
  explicit SlowRequests(rt::Loop& loop) : loop_(&loop) {}

  // Any loop. Negative: never.
  void set_threshold(base::Duration threshold) {
    threshold_ns_.store(threshold.count(), std::memory_order_relaxed);
  }
  [[nodiscard]] bool is_slow(const PhaseTimes& phases, base::Duration waiting) const {
    base::Duration took = -waiting;
    for (const base::Duration phase : phases) took += phase;
    const std::int64_t threshold = threshold_ns_.load(std::memory_order_relaxed);
    return took.count() > threshold && threshold >= 0;
  }
  void report(const ServedRequest& request, const PhaseTimes& phases, const rt::Endpoint& peer);

 private:
  rt::Loop* loop_;
  std::atomic<std::int64_t> threshold_ns_{-1};
  base::Instant period_began_;
  std::uint32_t lines_ = 0;  // in this period
  std::uint64_t left_out_ = 0;
};

}  // namespace moldau::broker
