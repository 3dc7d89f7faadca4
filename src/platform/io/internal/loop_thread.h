// LoopThread gives turns to the loops whose seat it has, and sleeps in one Epoll for all of them. A
// loop gets a turn when it was called, has an event or has a timer that is due. A call from a loop
// of the same thread wakes nobody. A runtime has a thread for each loop; one without loops sleeps.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/block_pool.h"
#include "base/time.h"
#include "io/internal/epoll.h"
#include "rt/io_error.h"

namespace moldau::io::internal {

class EventLoop;
class LoopThread;

// The loops of a runtime and their threads, each by its index.
struct Crew {
  std::deque<LoopThread> threads;
  std::vector<std::unique_ptr<EventLoop>> loops;
  std::atomic<std::size_t> loops_ended{0};
};

class LoopThread {
 public:
  LoopThread(std::size_t index, std::size_t loops, Crew& crew);

  // Before run().
  [[nodiscard]] rt::IoResult<void> open() { return epoll_.open(); }
  // Makes the calling thread this one until all loops have ended. The end of loop 0 stops the rest.
  void run();
  // Any thread. The loop gets a turn here, if its seat is still here by then.
  void call(std::size_t loop);

  // Any thread. Nothing where the system does not tell.
  [[nodiscard]] std::optional<base::Duration> cpu_time() const;

  [[nodiscard]] const Epoll& epoll() const { return epoll_; }

 private:
  // While its loops have jobs for each other, a thread asks for its sockets this often.
  static constexpr base::Duration kPollEvery = std::chrono::microseconds(200);
  static constexpr std::size_t kWordBits = 64;

  struct Pending {
    bool in_line = false;
    std::vector<epoll_event> events;
  };

  void line_up(std::size_t loop);
  void line_up_called();
  void line_up_due();
  void give_turn(std::size_t loop);
  void note_end(std::size_t loop);
  void poll();
  [[nodiscard]] bool is_called() const;

  const std::size_t index_;
  Crew* const crew_;
  // A thread that asks for this clock reads its own, so it stands for none.
  std::atomic<clockid_t> cpu_clock_{CLOCK_THREAD_CPUTIME_ID};
  Epoll epoll_;
  base::BlockPool blocks_;
  base::Instant now_;
  std::vector<std::size_t> line_;
  std::vector<std::size_t> round_;
  std::vector<Pending> pending_;    // by loop
  std::vector<base::Instant> due_;  // by loop: its first timer

  // Other threads write these, so they have cache lines of their own.
  struct alignas(64) Calls {
    std::atomic<std::uint64_t> loops{0};  // a bit for each
  };
  std::vector<Calls> calls_;
  alignas(64) std::atomic<bool> asleep_{false};
};

}  // namespace moldau::io::internal
