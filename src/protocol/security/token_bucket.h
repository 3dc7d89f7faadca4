// TokenBucket is what a client may still do when its limit is on things that come in bursts
// (partitions created and deleted, KIP-599): it fills at the client's rate until as much is in it
// as the windows allow together, and the last thing taken may overdraw it. Unlike a QuotaRate it
// forgets a burst as soon as the rate has made up for it. One owner. Source: TokenBucket.java
// (4.4).
#pragma once

#include <limits>

#include "base/time.h"
#include "security/quota_rate.h"

namespace moldau::security {

class TokenBucket {
 public:
  void take(double value, double a_second, const QuotaWindows& windows, base::Instant now);
  // How long it stays overdrawn when nothing more is taken: zero when it is not.
  [[nodiscard]] base::Milliseconds64 overdrawn_for(double a_second, const QuotaWindows& windows,
                                                   base::Instant now);
  // Full again, and so as good as a new one.
  [[nodiscard]] bool expired(const QuotaWindows&, base::Instant now) const { return now >= full_; }

 private:
  void fill(double a_second, const QuotaWindows& windows, base::Instant now);

  double tokens_ = std::numeric_limits<double>::infinity();  // a new one is full
  base::Instant filled_;
  base::Instant full_;
};

}  // namespace moldau::security
