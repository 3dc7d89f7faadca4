#include "security/token_bucket.h"

#include <algorithm>

namespace moldau::security {
namespace {

using Seconds = std::chrono::duration<double>;

// Longer than any client waits, and fits into an answer.
constexpr Seconds kWaitMax = std::chrono::hours(24 * 20);

Seconds time_for(double tokens, double a_second) {
  return std::min(Seconds(tokens / a_second), kWaitMax);
}

}  // namespace

void TokenBucket::fill(double a_second, const QuotaWindows& windows, base::Instant now) {
  const double most = a_second * Seconds(windows.total()).count();
  tokens_ = std::min(most, tokens_ + a_second * Seconds(now - filled_).count());
  filled_ = now;
}

void TokenBucket::take(double value, double a_second, const QuotaWindows& windows,
                       base::Instant now) {
  fill(a_second, windows, now);
  const double most = a_second * Seconds(windows.total()).count();
  tokens_ -= value;
  full_ = now + std::chrono::ceil<base::Duration>(time_for(most - tokens_, a_second));
}

base::Milliseconds64 TokenBucket::overdrawn_for(double a_second, const QuotaWindows& windows,
                                                base::Instant now) {
  fill(a_second, windows, now);
  if (tokens_ >= 0) return base::Milliseconds64(0);
  return std::chrono::round<base::Milliseconds64>(time_for(-tokens_, a_second));
}

}  // namespace moldau::security
