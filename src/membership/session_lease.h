// SessionLease says until when the controller cannot have fenced this broker and given its
// partitions to others. A leader that promises the newest value responds only within it. Renewed on
// loop 0; read from any loop.
#pragma once

#include <algorithm>
#include <atomic>

#include "base/time.h"

namespace moldau::broker {

class SessionLease {
 public:
  [[nodiscard]] bool holds(base::Instant now) const { return now < until_.load(); }

  // The controller took a heartbeat that left at `sent`, and the broker follows the metadata log.
  void renew(base::Instant sent, base::Instant now, base::Duration session_timeout) {
    // After a break the broker may have been fenced and unfenced again, and may not know it yet:
    // the metadata get the time until the next heartbeat.
    const bool unbroken = session_ends_ == base::Instant() || now < session_ends_;
    session_ends_ = std::max(session_ends_, sent + session_timeout);
    if (unbroken) until_.store(session_ends_);
  }
  // The broker is fenced, or asks to be.
  void give_up(base::Instant now) {
    if (session_ends_ != base::Instant()) session_ends_ = now;
    until_.store(base::Instant());
  }

 private:
  base::Instant session_ends_{};
  std::atomic<base::Instant> until_{};
};

}  // namespace moldau::broker
