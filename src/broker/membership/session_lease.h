// SessionLease holds the time until which this broker's session lasts without another heartbeat. It
// bounds how stale the broker's metadata can be. It does not prove that the broker leads a
// partition, because a controller may move leadership at any time; apis/leader_check.h proves that.
// It is set on loop 0, and read from any loop.
#pragma once

#include <atomic>

#include "base/time.h"

namespace moldau::broker {

class SessionLease {
 public:
  [[nodiscard]] bool holds(base::Instant now) const { return now < until_.load(); }
  void set(base::Instant until) { until_.store(until); }

 private:
  std::atomic<base::Instant> until_{};
};

}  // namespace moldau::broker
