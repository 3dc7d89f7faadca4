// EventLoop is rt::Loop on Linux. A turn takes in what other threads posted and which sockets are
// ready, fires due timers, runs jobs up to a limit, and hands the disk and CPU work gathered in the
// turn to their threads. A LoopThread gives the turns. Everything but post() and stats() belongs to
// the thread that has taken the loop's seat.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "io/internal/busy_clock.h"
#include "io/internal/counter.h"
#include "io/internal/inbox.h"
#include "io/internal/load.h"
#include "io/internal/poller.h"
#include "io/internal/seat.h"
#include "io/internal/timer_heap.h"
#include "rt/disk.h"
#include "rt/io_error.h"
#include "rt/loop.h"

namespace moldau::io::internal {

class LoopNet;
class LoopDisk;
class LoopWork;
struct Crew;
struct Shared;

class EventLoop final : public rt::Loop {
 public:
  struct Turn {
    base::Instant end;
    base::Instant first_timer = base::kNever;
    bool has_jobs = false;  // If not, the next poster calls the loop's thread.
    bool was_last = false;
  };

  // The loop begins on the crew's first thread.
  EventLoop(std::size_t index, Shared& shared, Crew& crew, std::uint64_t seed);
  ~EventLoop() override;

  // `moves_to` is the thread's Epoll in the first turn after a hand-over, and else null.
  [[nodiscard]] Turn turn(base::Instant began, const Epoll* moves_to,
                          std::span<const epoll_event> events);
  // Runs what was posted after the last turn; any thread once those of the loops have ended.
  void drain();

  // These five from any thread. After stop() the loop has turns until nothing is left to do.
  void stop();
  [[nodiscard]] Seat& seat() { return seat_; }
  // False during a turn.
  bool hand_over(std::size_t thread);
  [[nodiscard]] std::uint64_t turns() const { return turns_.value(); }
  [[nodiscard]] base::Duration busy(base::Instant now) const { return busy_.read(now); }

  [[nodiscard]] std::size_t index() const override { return index_; }
  void post(rt::Job& job) override;
  void withdraw(rt::Job& job) override;
  [[nodiscard]] bool is_current() const override;
  [[nodiscard]] base::Instant now() override;
  [[nodiscard]] rt::Clocks read_clocks() const override;
  void arm(rt::Timer& timer, base::Instant at) override;
  void disarm(rt::Timer& timer) override;
  [[nodiscard]] base::Rng& rng() override { return rng_; }
  void fill_random(std::span<std::byte> bytes) override { random_bytes(bytes); }
  [[nodiscard]] rt::Net& net() override;
  [[nodiscard]] rt::Disk& disk() override;
  [[nodiscard]] rt::Work& work() override;
  [[nodiscard]] base::Logger& log() override { return log_; }
  void mark(std::string_view) override {}
  void count_reader_woken() override { readers_woken_.add(); }
  [[nodiscard]] rt::LoopStats stats() const override;

  // From the kernel; any thread.
  static void random_bytes(std::span<std::byte> bytes);

  // For the parts of the loop.
  [[nodiscard]] Poller& poller() { return poller_; }
  [[nodiscard]] Shared& shared() { return *shared_; }
  [[nodiscard]] const Load& load() const { return load_; }
  // May an operation that finished at once go on without a turn of the loop? Limited within a turn,
  // so that one busy connection or file cannot keep the others waiting.
  [[nodiscard]] bool take_inline() {
    if (inline_left_ == 0) return false;
    --inline_left_;
    return true;
  }

  // A disk operation that was in flight is over: its job runs next.
  void finish(rt::DiskOperation& operation);

  std::atomic<std::uint64_t> connections{0};  // net; raised by whichever loop accepts
  Counter bytes_received;
  Counter bytes_sent;
  Counter disk_operations;  // disk
  Counter disk_in_flight;

 private:
  static constexpr std::size_t kJobsPerTurn = 256;
  static constexpr std::size_t kInlinePerTurn = 64;
  // Then it begins no further job, because other loops may wait for the thread.
  static constexpr base::Duration kTurnTimeMax = std::chrono::milliseconds(1);
  static constexpr base::Duration kWatchAgainAfter = std::chrono::milliseconds(10);

  struct WatchAgain : rt::Timer {
    explicit WatchAgain(EventLoop& owner);
    EventLoop* loop;
  };

  void call_thread();
  void move_watches(const Epoll& to);
  void run_posted(base::Instant until);
  void run_timers(base::Instant due_at);
  void run_jobs(base::Instant until);
  [[nodiscard]] bool finished() const;

  const std::size_t index_;
  Shared* const shared_;
  Crew* const crew_;

  Poller poller_;
  WatchAgain watch_again_{*this};
  JobQueue ready_;
  TimerHeap timers_;
  std::size_t inline_left_ = kInlinePerTurn;
  bool now_known_ = false;
  base::Instant now_;
  base::Rng rng_;
  base::Logger log_;
  Load load_;
  std::unique_ptr<LoopNet> net_;
  std::unique_ptr<LoopDisk> disk_;
  std::unique_ptr<LoopWork> work_;

  Counter turns_;
  Counter jobs_;
  Counter sleeps_;
  Counter posts_received_;
  Counter readers_woken_;
  Counter queue_depth_;
  Counter queue_depth_max_;
  BusyClock busy_;
  base::Instant started_;
  base::Instant last_turn_end_;

  alignas(64) Inbox inbox_;  // written by other threads: kept off the loop's own cache lines
  Seat seat_;
  std::atomic<bool> stopping_{false};
};

}  // namespace moldau::io::internal
