// Visitor lets a thread that has posted a job to a sleeping event loop run that loop itself (a
// "visit"), in place of waking the loop's own thread. A wake-up costs two system calls and a
// context switch, which is more than most jobs do. A visitor "owes" a visit to at most one loop at
// a time, so a request for many loops still runs in parallel. A Visitor lives on the stack of one
// thread, which must not block meanwhile.
#pragma once

#include <chrono>

#include "base/time.h"

namespace moldau::io::internal {

class EventLoop;

class Visitor {
 public:
  // If this thread has not run a loop this long after promising it with owe(), the loop's own
  // thread is woken after all. A thread that has run another's loop for this long starts no further
  // job there.
  static constexpr base::Duration kPatience = std::chrono::microseconds(500);

  Visitor();
  Visitor(const Visitor&) = delete;
  Visitor& operator=(const Visitor&) = delete;
  // If this thread has promised with owe() to run a loop and has not done so, wakes that loop.
  ~Visitor();

  // Promises that this thread will itself run (visit) `loop`, to which it has posted a job and
  // whose own thread is asleep. Returns false if it cannot, and the caller then has to wake the
  // loop.
  [[nodiscard]] static bool owe(EventLoop& loop);
  // Wakes the loop that this thread has promised to run, if that promise is older than kPatience.
  // Call it between two jobs.
  static void wake_if_late();

  // Runs the loop that this thread has promised with owe() to run, then the loop to which those
  // jobs have posted, and so on. Returns false if it has run none.
  bool visit();

 private:
  void wake();

  EventLoop* owed_ = nullptr;
  base::Instant owed_since_;
  int visits_ = 0;
};

}  // namespace moldau::io::internal
