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
  // If a visit has been owed for this long, the loop is woken after all. A visit that has lasted
  // this long starts no further job.
  static constexpr base::Duration kPatience = std::chrono::microseconds(500);

  Visitor();
  Visitor(const Visitor&) = delete;
  Visitor& operator=(const Visitor&) = delete;
  // Wakes the loop that is still owed a visit, if any.
  ~Visitor();

  // Promises that this thread will visit `loop`, which it has posted to and found asleep. Returns
  // false if it cannot, and the caller then has to wake the loop.
  [[nodiscard]] static bool owe(EventLoop& loop);
  // Wakes the loop that has been owed a visit for longer than kPatience. Call it between two jobs.
  static void wake_if_late();

  // Runs the loop that is owed a visit, then the one that this visit has posted to, and so on.
  // Returns false if it has run none.
  bool visit();

 private:
  void wake();

  EventLoop* owed_ = nullptr;
  base::Instant owed_since_;
  int visits_ = 0;
};

}  // namespace moldau::io::internal
