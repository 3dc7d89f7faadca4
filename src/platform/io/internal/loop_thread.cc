#include "io/internal/loop_thread.h"

#include <algorithm>
#include <bit>
#include <pthread.h>
#include <sys/prctl.h>
#include <utility>

#include "base/assert.h"
#include "io/internal/clock.h"
#include "io/internal/event_loop.h"
#include "io/internal/heap.h"

namespace moldau::io::internal {

namespace {

LoopThread*& current_thread() {
  thread_local LoopThread* thread = nullptr;
  return thread;
}

// A kept block holds its whole span of the heap resident, which counts in a container.
std::size_t pool_bytes_max() {
  constexpr std::size_t kPartOfLimit = 4096;
  const std::size_t most = base::BlockPool::kKeptBytesMax;
  return heap_limit() == 0 ? most : std::min(most, heap_limit() / kPartOfLimit);
}

}  // namespace

LoopThread::LoopThread(std::size_t index, std::size_t loops, Crew& crew)
    : index_(index),
      crew_(&crew),
      pending_(loops),
      due_(loops, base::kNever),
      calls_((loops + kWordBits - 1) / kWordBits) {}

void LoopThread::run() {
  ASSERT(current_thread() == nullptr);
  current_thread() = this;
  base::BlockPool::use(&blocks_);
  // Timers may be late by this much; the kernel's default is 50 us.
  constexpr unsigned long kTimerSlackNs = 1000;
  ::prctl(PR_SET_TIMERSLACK, kTimerSlackNs);
  if (clockid_t clock{}; ::pthread_getcpuclockid(::pthread_self(), &clock) == 0) cpu_clock_ = clock;
  while (crew_->loops_ended.load() < crew_->loops.size()) {
    blocks_.set_limit(pool_bytes_max());  // The heap gets its limit after the loops are made.
    now_ = monotonic_now();
    const base::Instant poll_at = now_ + kPollEvery;
    line_up_due();
    for (line_up_called(); !line_.empty() && now_ < poll_at; line_up_called()) {
      round_.swap(line_);
      for (const std::size_t loop : round_) give_turn(loop);
      round_.clear();
    }
    poll();
  }
  base::BlockPool::use(nullptr);
  current_thread() = nullptr;
}

std::optional<base::Duration> LoopThread::cpu_time() const {
  const clockid_t clock = cpu_clock_.load();
  if (clock == CLOCK_THREAD_CPUTIME_ID) return std::nullopt;
  const base::Duration time = read_clock(clock);
  return time > base::Duration::zero() ? std::optional(time) : std::nullopt;
}

void LoopThread::call(std::size_t loop) {
  if (current_thread() == this) return line_up(loop);
  calls_[loop / kWordBits].loops.fetch_or(std::uint64_t{1} << (loop % kWordBits));
  // poll() does the same the other way round, so one of the two sees the other.
  if (asleep_.load() && asleep_.exchange(false)) epoll_.wake();
}

void LoopThread::line_up(std::size_t loop) {
  if (!std::exchange(pending_[loop].in_line, true)) line_.push_back(loop);
}

bool LoopThread::is_called() const {
  return std::ranges::any_of(calls_, [](const Calls& word) { return word.loops.load() != 0; });
}

void LoopThread::line_up_called() {
  for (std::size_t word = 0; word < calls_.size(); ++word) {
    if (calls_[word].loops.load() == 0) continue;
    for (std::uint64_t bits = calls_[word].loops.exchange(0); bits != 0; bits &= bits - 1) {
      line_up((word * kWordBits) + static_cast<std::size_t>(std::countr_zero(bits)));
    }
  }
}

void LoopThread::line_up_due() {
  for (std::size_t loop = 0; loop < due_.size(); ++loop) {
    if (due_[loop] <= now_) line_up(loop);
  }
}

// What is noted here for a loop that has left can be dropped: its first turn on the next thread
// looks at its jobs, its timers and all its descriptors.
void LoopThread::give_turn(std::size_t loop) {
  Pending& pending = pending_[loop];
  pending.in_line = false;
  due_[loop] = base::kNever;
  EventLoop& runs = *crew_->loops[loop];
  if (const Seat::Taken taken = runs.seat().take(index_); taken != Seat::Taken::kNo) {
    const Epoll* moves_to = taken == Seat::Taken::kAfterHandOver ? &epoll_ : nullptr;
    const EventLoop::Turn turn = runs.turn(now_, moves_to, pending.events);
    now_ = turn.end;
    if (turn.was_last) {
      note_end(loop);  // The seat stays taken.
    } else {
      runs.seat().leave(index_);
      due_[loop] = turn.first_timer;
      if (turn.has_jobs) line_up(loop);
    }
  }
  pending.events.clear();
}

void LoopThread::note_end(std::size_t loop) {
  if (loop == 0) {
    for (const auto& other : crew_->loops) other->stop();
  }
  if (crew_->loops_ended.fetch_add(1) + 1 < crew_->loops.size()) return;
  for (const LoopThread& thread : crew_->threads) thread.epoll_.wake();
}

void LoopThread::poll() {
  base::Duration timeout{0};
  if (line_.empty()) {
    asleep_.store(true);
    const base::Instant wake_at = std::min(std::ranges::min(due_), now_ + std::chrono::hours(1));
    if (!is_called()) timeout = wake_at - now_;
  }
  const std::span<const epoll_event> events = epoll_.wait(timeout);
  asleep_.store(false, std::memory_order_relaxed);
  for (const epoll_event& event : events) {
    if (event.data.u64 == Epoll::kWakeName) continue;
    const std::size_t loop = Poller::loop_of(event);
    pending_[loop].events.push_back(event);
    line_up(loop);
  }
}

}  // namespace moldau::io::internal
