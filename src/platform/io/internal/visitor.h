// Visitor lets a thread run a sleeping loop that it has posted to, in place of waking that loop's
// own thread. A wake costs two system calls and a context switch, which is more than most jobs do.
// A visitor owes a visit to one loop at most, so a request for many loops still runs side by side.
// It lives on the stack of one thread, which must not block meanwhile.
#pragma once

#include <chrono>

#include "base/time.h"

namespace moldau::io::internal {

class EventLoop;

class Visitor {
 public:
  // After so long a loop is woken after all, and a visit starts no further job.
  static constexpr base::Duration kPatience = std::chrono::microseconds(500);

  Visitor();
  Visitor(const Visitor&) = delete;
  Visitor& operator=(const Visitor&) = delete;
  // Wakes the loop that was not visited.
  ~Visitor();

  // For the poster that has found the loop asleep. False when it has to wake the loop.
  [[nodiscard]] static bool owe(EventLoop& loop);
  // Between two jobs.
  static void wake_if_late();

  // Visits the loop that is owed, then the one that this visit has posted to, and so on. False when
  // it has visited none.
  bool visit();

 private:
  void wake();

  EventLoop* owed_ = nullptr;
  base::Instant owed_since_;
  int visits_ = 0;
};

}  // namespace moldau::io::internal
