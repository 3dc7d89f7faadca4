#include "io/internal/event_loop.h"

#include <cerrno>
#include <sys/random.h>
#include <utility>

#include "base/assert.h"
#include "io/internal/clock.h"
#include "io/internal/loop_disk.h"
#include "io/internal/loop_net.h"
#include "io/internal/loop_thread.h"
#include "io/internal/loop_work.h"
#include "io/internal/shared.h"

namespace moldau::io::internal {

namespace {

thread_local EventLoop* current_loop = nullptr;

}  // namespace

EventLoop::EventLoop(std::size_t index, Shared& shared, Crew& crew, std::uint64_t seed)
    : index_(index),
      shared_(&shared),
      crew_(&crew),
      poller_(index, crew.threads.front().epoll()),
      rng_(seed),
      log_(shared.log, shared.options.log_level),
      net_(std::make_unique<LoopNet>(*this)),
      disk_(std::make_unique<LoopDisk>(*this)),
      work_(std::make_unique<LoopWork>(*this)),
      started_(monotonic_now()),
      last_turn_end_(started_) {
  load_.start(started_);
}

EventLoop::~EventLoop() = default;

void EventLoop::call_thread() { crew_->threads[seat_.thread()].call(index_); }

bool EventLoop::hand_over(std::size_t thread) {
  if (!seat_.hand_over(thread)) return false;
  crew_->threads[thread].call(index_);
  return true;
}

void EventLoop::stop() {
  stopping_.store(true);
  call_thread();
}

void EventLoop::drain() {
  EventLoop* const before = std::exchange(current_loop, this);
  do {
    run_posted(base::kNever);
  } while (!ready_.empty());
  current_loop = before;
}

bool EventLoop::finished() const {
  return stopping_.load() && ready_.empty() && disk_->idle() && work_->idle();
}

EventLoop::Turn EventLoop::turn(base::Instant began, const Epoll* moves_to,
                                std::span<const epoll_event> events) {
  ASSERT(current_loop == nullptr);
  current_loop = this;
  now_known_ = false;
  if (moves_to != nullptr) {
    move_watches(*moves_to);
    // A move is no load: else a loop with many connections would split the thread that it joins.
    began = monotonic_now();
  }
  busy_.start(began);
  if (turns_.value() == 0) disk_->open();
  turns_.add();
  posts_received_.add(inbox_.drain(ready_));  // That takes the mark away.
  poller_.dispatch(events);
  run_timers(began);
  run_posted(began + kTurnTimeMax);

  Turn turn{.first_timer = timers_.next(), .was_last = finished()};
  if (turn.was_last) {
    disk_->close();
    disarm(watch_again_);
  } else if (ready_.empty() && inbox_.prepare_sleep()) {
    queue_depth_.set(0);
    sleeps_.add();
  } else {
    turn.has_jobs = true;
  }
  turn.end = monotonic_now();
  busy_.stop(turn.end);
  load_.slept(began - std::exchange(last_turn_end_, turn.end), turn.end);
  current_loop = nullptr;
  return turn;
}

EventLoop::WatchAgain::WatchAgain(EventLoop& owner)
    : rt::Timer([](rt::Job& job) {
        auto& self = static_cast<WatchAgain&>(job);
        if (self.loop->poller_.register_missing()) return;
        self.loop->arm(self, self.loop->now() + kWatchAgainAfter);
      }),
      loop(&owner) {}

void EventLoop::move_watches(const Epoll& to) {
  const auto moved = poller_.move_to(to);
  if (moved || watch_again_.armed()) return;
  LOG_WARN(log_, "io",
           "the kernel refuses to watch some sockets of loop {loop} ({error}), so they wait until "
           "it does: raise fs.epoll.max_user_watches, or the limit on memory",
           index_, moved.error().to_string());
  arm(watch_again_, now() + kWatchAgainAfter);
}

void EventLoop::run_posted(base::Instant until) {
  inline_left_ = kInlinePerTurn;
  posts_received_.add(inbox_.drain(ready_));
  run_jobs(until);
  disk_->flush();
  work_->flush();
}

void EventLoop::run_timers(base::Instant due_at) {
  // A timer that is armed again for the same instant waits for the next turn.
  for (std::size_t left = timers_.size(); left > 0; --left) {
    rt::Timer* timer = timers_.pop_due(due_at);
    if (timer == nullptr) return;
    jobs_.add();
    now_known_ = false;
    timer->run(*timer);
  }
}

void EventLoop::run_jobs(base::Instant until) {
  queue_depth_.set(ready_.size());
  queue_depth_max_.raise(ready_.size());
  std::size_t count = 0;
  now_known_ = false;
  while (rt::Job* job = ready_.pop()) {
    job->queue = nullptr;
    job->run(*job);
    now_known_ = false;
    if (++count == kJobsPerTurn || ready_.empty() || now() >= until) break;
  }
  jobs_.add(count);
}

void EventLoop::post(rt::Job& job) {
  ASSERT(job.queue == nullptr);
  job.queue = this;
  if (current_loop == this) {
    ready_.push(job);
  } else if (inbox_.push(job)) {
    call_thread();
  }
}

void EventLoop::withdraw(rt::Job& job) {
  ASSERT(is_current());
  ASSERT(job.queue == this);
  inbox_.drain(ready_);
  const bool found = ready_.remove(job);
  ASSERT(found);
  job.queue = nullptr;
}

bool EventLoop::is_current() const { return current_loop == this; }

base::Instant EventLoop::now() {
  if (!now_known_) {
    now_ = monotonic_now();
    now_known_ = true;
  }
  return now_;
}

rt::Clocks EventLoop::read_clocks() const {
  return {.monotonic = monotonic_now(), .wall = wall_clock_now()};
}

void EventLoop::arm(rt::Timer& timer, base::Instant at) {
  ASSERT(is_current());
  ASSERT(!timer.armed());
  timers_.arm(timer, at);
}

void EventLoop::disarm(rt::Timer& timer) {
  ASSERT(is_current());
  timers_.disarm(timer);
}

void EventLoop::random_bytes(std::span<std::byte> bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::getrandom(bytes.data(), bytes.size(), 0);
    if (count < 0) {
      ASSERT(errno == EINTR);
      continue;
    }
    bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
}

void EventLoop::finish(rt::DiskOperation& operation) {
  disk_in_flight.subtract(1);
  disk_operations.add();
  post(operation);
}

rt::Net& EventLoop::net() { return *net_; }
rt::Disk& EventLoop::disk() { return *disk_; }
rt::Work& EventLoop::work() { return *work_; }

rt::LoopStats EventLoop::stats() const {
  const base::Instant now = monotonic_now();
  return {.turns = turns_.value(),
          .jobs = jobs_.value(),
          .sleeps = sleeps_.value(),
          .posts_received = posts_received_.value(),
          .queue_depth = queue_depth_.value(),
          .queue_depth_max = queue_depth_max_.value(),
          .busy = busy_.read(now),
          .uptime = now - started_,
          .connections = connections.load(std::memory_order_relaxed),
          .readers_woken = readers_woken_.value(),
          .bytes_received = bytes_received.value(),
          .bytes_sent = bytes_sent.value(),
          .disk_operations = disk_operations.value(),
          .disk_in_flight = disk_in_flight.value()};
}

}  // namespace moldau::io::internal
