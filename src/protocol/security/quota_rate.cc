#include "security/quota_rate.h"

#include <algorithm>
#include <cmath>

namespace moldau::security {
namespace {

using base::Milliseconds64;

Milliseconds64 as_milliseconds(base::Instant at) {
  return std::chrono::duration_cast<Milliseconds64>(at.since_start);
}

// A pause that no client survives is as good as a longer one, and fits into an answer.
constexpr double kPauseMax = 2147483647;

}  // namespace

Milliseconds64 QuotaRate::add(double value, double limit, const QuotaWindows& windows,
                              base::Instant now) {
  const Milliseconds64 at = as_milliseconds(now);
  put(value, windows, at);
  double total = 0;
  for (Sample& sample : samples_) {
    // One that began before the windows counts while something of it may lie in them.
    if (at - sample.last >= windows.total()) sample = {.start = at, .last = at};
    total += sample.value;
  }
  const auto time = static_cast<double>(measured_time(windows, at).count());
  const double rate = total / (time / 1'000);
  if (!(rate > limit)) return Milliseconds64(0);
  // A pause p with rate * time / (time + p) = limit.
  const double pause = (rate - limit) / limit * time;
  return Milliseconds64(std::llround(std::min(pause, kPauseMax)));
}

void QuotaRate::put(double value, const QuotaWindows& windows, Milliseconds64 now) {
  if (samples_.empty()) samples_.push_back({.start = now, .last = now});
  if (now - samples_[current_].start >= windows.length) {
    current_ = (current_ + 1) % (static_cast<std::size_t>(windows.count) + 1);
    if (current_ == samples_.size()) samples_.emplace_back();
    samples_[current_] = {.start = now, .last = now};
  }
  samples_[current_].value += value;
  samples_[current_].last = now;
}

// From the oldest sample on, but never less than all windows except the one that runs: the first
// bytes after a pause are not taken for a high rate.
Milliseconds64 QuotaRate::measured_time(const QuotaWindows& windows, Milliseconds64 now) const {
  Milliseconds64 start = now;
  for (const Sample& sample : samples_) start = std::min(start, sample.start);
  const Milliseconds64 elapsed = now - start;
  const std::int64_t missing = windows.count - 1 - elapsed / windows.length;
  return std::max(elapsed + std::max<std::int64_t>(missing, 0) * windows.length, Milliseconds64(1));
}

bool QuotaRate::expired(const QuotaWindows& windows, base::Instant now) const {
  return std::ranges::all_of(samples_, [&](const Sample& sample) {
    return as_milliseconds(now) - sample.last >= windows.total();
  });
}

}  // namespace moldau::security
