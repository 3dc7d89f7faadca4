#include "io/internal/event_loop.h"

#include <algorithm>
#include <cerrno>
#include <sys/prctl.h>
#include <sys/random.h>
#include <utility>

#include "base/assert.h"
#include "io/internal/clock.h"
#include "io/internal/heap.h"
#include "io/internal/loop_disk.h"
#include "io/internal/loop_net.h"
#include "io/internal/loop_work.h"
#include "io/internal/shared.h"
#include "io/internal/visitor.h"

namespace moldau::io::internal {

namespace {

thread_local EventLoop* current_loop = nullptr;

// A kept block holds its whole span of the heap resident, which counts in a container.
std::size_t pool_bytes_max() {
  constexpr std::size_t kPartOfLimit = 4096;
  const std::size_t most = base::BlockPool::kKeptBytesMax;
  return heap_limit() == 0 ? most : std::min(most, heap_limit() / kPartOfLimit);
}

}  // namespace

EventLoop::EventLoop(std::size_t index, Shared& shared, std::uint64_t seed)
    : index_(index),
      shared_(&shared),
      rng_(seed),
      log_(shared.log, shared.options.log_level),
      net_(std::make_unique<LoopNet>(*this)),
      disk_(std::make_unique<LoopDisk>(*this)),
      work_(std::make_unique<LoopWork>(*this)) {}

EventLoop::~EventLoop() = default;

rt::IoResult<void> EventLoop::open() {
  started_ = monotonic_now();
  load_.start(started_);
  busy_.start(started_);
  return poller_.open();
}

EventLoop* EventLoop::switch_to(EventLoop* loop) {
  base::BlockPool::use(loop == nullptr ? nullptr : &loop->blocks_);
  return std::exchange(current_loop, loop);
}

void EventLoop::run() {
  ASSERT(current_loop == nullptr);
  switch_to(this);
  // Timers may be late by this much; the kernel's default is 50 us.
  constexpr unsigned long kTimerSlackNs = 1000;
  ::prctl(PR_SET_TIMERSLACK, kTimerSlackNs);
  const std::lock_guard running(running_);
  disk_->open();
  while (!finished()) turn();
  disk_->close();
  switch_to(nullptr);
}

void EventLoop::stop() {
  stopping_.store(true, std::memory_order_release);
  poller_.wake();
}

void EventLoop::drain() {
  EventLoop* const before = switch_to(this);
  do {
    run_posted();
  } while (!ready_.empty());
  switch_to(before);
}

bool EventLoop::finished() const {
  return stopping_.load(std::memory_order_acquire) && ready_.empty() && disk_->idle() &&
         work_->idle();
}

void EventLoop::turn() {
  turns_.add();
  blocks_.set_limit(pool_bytes_max());  // The heap gets its limit after the loops are made.
  posts_received_.add(inbox_.drain(ready_));
  if (!timers_.empty()) run_timers();
  if (load_.permille(now_) > kVisitingLoadMax) {
    run_posted();
  } else {
    Visitor visitor;
    run_posted();
    while (ready_.empty() && visitor.visit()) run_posted();
  }
  poll();
}

void EventLoop::run_posted(base::Instant until) {
  inline_left_ = kInlinePerTurn;
  posts_received_.add(inbox_.drain(ready_));
  run_jobs(until);
  disk_->flush();
  work_->flush();
}

void EventLoop::visit() {
  if (!inbox_.has_jobs()) return;  // The loop has woken for another reason, and taken them.
  std::unique_lock running(running_, std::try_to_lock);
  bool sleeps_on = running.owns_lock() && asleep_.load(std::memory_order_relaxed);
  if (sleeps_on) {
    EventLoop* const before = switch_to(this);
    const base::Instant began = monotonic_now();
    busy_.start(began);
    visited_ = true;
    run_posted(began + Visitor::kPatience);
    visited_ = false;
    switch_to(before);
    busy_.stop(monotonic_now());
    queue_depth_.set(ready_.size());
    sleeps_on = ready_.empty() && timers_.next() >= wake_at_ &&
                !stopping_.load(std::memory_order_acquire) && inbox_.prepare_sleep();
  }
  if (running.owns_lock()) running.unlock();
  if (!sleeps_on) poller_.wake();
}

void EventLoop::run_timers() {
  const base::Instant due_at = monotonic_now();
  // A timer that is armed again for the same instant waits for the next turn.
  for (std::size_t left = timers_.size(); left > 0; --left) {
    rt::Timer* timer = timers_.pop_due(due_at);
    if (timer == nullptr) return;
    jobs_.add();
    run_one(*timer);
  }
}

void EventLoop::run_jobs(base::Instant until) {
  queue_depth_.set(ready_.size());
  queue_depth_max_.raise(ready_.size());
  std::size_t count = 0;
  while (count < kJobsPerTurn) {
    rt::Job* job = ready_.pop();
    if (job == nullptr) break;
    job->queue = nullptr;
    run_one(*job);
    ++count;
    if (ready_.empty()) break;
    Visitor::wake_if_late();
    if (until != base::kNever && monotonic_now() >= until) break;
  }
  jobs_.add(count);
}

void EventLoop::poll() {
  // The wake of stop() may have come with jobs, and so be used up.
  if (!ready_.empty() || finished() || !inbox_.prepare_sleep()) {
    poller_.wait(base::Duration::zero());
    poller_.dispatch();
    if (turns_.value() % kTurnsPerReport == 0) load_.slept(base::Duration::zero(), monotonic_now());
    return;
  }
  queue_depth_.set(0);
  const base::Instant asleep = monotonic_now();
  const base::Duration busy_before = busy_.read(asleep);
  busy_.stop(asleep);
  asleep_.store(true, std::memory_order_relaxed);
  wake_at_ = std::min(timers_.next(), asleep + std::chrono::hours(1));
  const base::Duration timeout = wake_at_ - asleep;
  sleeps_.add();
  running_.unlock();
  poller_.wait(timeout);
  // Before the lock, so that visitors cannot keep this thread out by turns.
  asleep_.store(false, std::memory_order_relaxed);
  running_.lock();
  const base::Instant awake = monotonic_now();
  const base::Duration visited = busy_.read(awake) - busy_before;
  busy_.start(awake);
  load_.slept(awake - asleep - visited, awake);
  posts_received_.add(inbox_.drain(ready_));  // That takes the mark away.
  poller_.dispatch();
}

void EventLoop::post(rt::Job& job) {
  ASSERT(job.queue == nullptr);
  job.queue = this;
  if (current_loop == this) {
    ready_.push(job);
  } else if (inbox_.push(job)) {
    if (!shared_->options.visits || !Visitor::owe(*this)) poller_.wake();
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
