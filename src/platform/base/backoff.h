// Backoff yields the pauses between the attempts of a retry loop. The first pause is `first`. Each
// later one is twice the one before, and at most `max`. A value; any loop.
#pragma once

#include "base/rng.h"
#include "base/time.h"

namespace moldau::base {

class Backoff {
 public:
  Backoff(Duration first, Duration max) : first_(first), next_(first), max_(max) {}

  [[nodiscard]] Duration next() {
    const Duration pause = next_;
    next_ = next_ > max_ / 2 ? max_ : 2 * next_;
    return pause;
  }
  // With jitter in both directions, so that clients that failed together do not retry together.
  [[nodiscard]] Duration next(Rng& rng) {
    const Duration pause = next();
    const auto jitter = pause.count() / 100 * kJitterPercent;
    return pause + Duration(rng.between(-jitter, jitter));
  }
  void reset() { next_ = first_; }

 private:
  static constexpr int kJitterPercent = 20;

  Duration first_;
  Duration next_;
  Duration max_;
};

}  // namespace moldau::base
