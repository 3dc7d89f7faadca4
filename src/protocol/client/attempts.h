// Attempts is the retry loop of one call: its deadline, its backoff, and the broker's last error.
//   for (Attempts attempts(cluster);;) {
//     auto result = co_await once(attempts.deadline());
//     if (!co_await attempts.again(&result)) co_return result;
//   }
// A loop with its own rule for what is retriable uses track() and pause() instead of again().
// One loop. The Cluster outlives it.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "client/last_reason.h"
#include "rt/task.h"

namespace moldau::client {

class Attempts {
 public:
  explicit Attempts(Cluster& cluster) : Attempts(cluster, cluster.default_deadline()) {}
  Attempts(Cluster& cluster, base::Instant deadline)
      : Attempts(cluster, deadline, cluster.backoff()) {}
  Attempts(Cluster& cluster, base::Instant deadline, base::Backoff backoff)
      : cluster_(&cluster), deadline_(deadline), backoff_(backoff) {}

  [[nodiscard]] base::Instant deadline() const { return deadline_; }

  // Tracks the result. Returns true, after a pause, if another attempt may cure its error.
  template <class T>
  rt::Task<bool> again(ClientResult<T>* result) {
    if (*result) co_return false;
    result->error() = track(std::move(result->error()));
    if (!Cluster::worth_retrying(result->error())) co_return false;
    co_return co_await pause();
  }
  // Waits for the next attempt. Returns false if the client is closed, and at once if the pause
  // would reach the deadline or `limit`.
  rt::Task<bool> pause(base::Instant limit = base::kNever) {
    const base::Duration delay = backoff_.next(cluster_->loop().rng());
    co_return co_await cluster_->pause(delay, std::min(deadline_, limit));
  }

  // As in LastReason. An error is tracked once, so again() must not follow track().
  template <class Outcome>
  [[nodiscard]] Outcome track(Outcome outcome) {
    return reason_.track(std::move(outcome));
  }
  void note(std::string reason) { reason_.note(std::move(reason)); }

  // For a call that has made progress.
  void renew_deadline() { deadline_ = cluster_->default_deadline(); }
  void reset_backoff() { backoff_.reset(); }

 private:
  Cluster* cluster_;
  base::Instant deadline_;
  base::Backoff backoff_;
  LastReason reason_;
};

}  // namespace moldau::client
