#include "io/internal/idle_polling.h"

#include <utility>

#include "base/assert.h"
#include "io/internal/clock.h"

namespace moldau::io::internal {

namespace {

// Unasked, only cores that are all the node's own poll: polling would use a quota up, and with
// fewer loops than cores the others were left to somebody.
IdlePoll mode_on(const Machine& machine, std::size_t loops, IdlePoll wanted) {
  if (machine.cpus.empty()) return IdlePoll::kNever;
  const bool own = !machine.has_quota && loops >= machine.cpus.size();
  return wanted == IdlePoll::kAuto && !own ? IdlePoll::kNever : wanted;
}

}  // namespace

Machine this_machine() {
  const std::vector<std::size_t> cpus = affinity_cpus();
  return {.cpus = cpus, .has_quota = own_quota().has_value(), .times = [cpus] {
            return cpu_times_of(cpus, file_text("/proc/stat"));
          }};
}

IdlePolling::IdlePolling(IdlePoll mode, Machine machine, rt::Loops loops, ThreadPool& pool)
    : PoolTask([](PoolTask& task) { static_cast<IdlePolling&>(task).decide(); }),
      rt::Timer([](rt::Job& job) {
        auto& self = static_cast<IdlePolling&>(job);
        if (self.look()) self.start();
      }),
      mode_(mode_on(machine, loops.size(), mode)),
      machine_(std::move(machine)),
      loops_(loops),
      pool_(&pool),
      times_before_(machine_.cpus.size()) {
  for (const std::size_t cpu : machine_.cpus) threads_.emplace_back(cpu, machine_.starter);
}

IdlePolling::~IdlePolling() { ASSERT(!armed()); }

void IdlePolling::start() { loops_.front()->arm(*this, loops_.front()->now() + kLookEvery); }

void IdlePolling::stop() { loops_.front()->disarm(*this); }

bool IdlePolling::look() {
  std::uint64_t woken = 0;
  for (const rt::Loop* loop : loops_) woken += loop->stats().readers_woken;
  const std::uint64_t lately = woken - std::exchange(woken_before_, woken);
  if (deciding_.load()) return true;
  if (mode_ == IdlePoll::kNever || !tell_outcome()) return false;
  constexpr std::uint64_t kLooksASecond = std::chrono::seconds(1) / kLookEvery;
  if (lately * kLooksASecond >= kReadersWokenMin * machine_.cpus.size()) {
    deciding_.store(true);
    pool_->submit(*this);
  }
  return true;
}

void IdlePolling::decide() {
  const base::Instant now = monotonic_now();
  const std::vector<CpuTimes> times = machine_.times();
  base::Duration stolen{0};
  for (const CpuTimes& each : times) stolen += each.stolen;
  const bool polls = mode_ == IdlePoll::kAlways || policy_.look(now, stolen / std::ssize(times));
  for (std::size_t i = 0; i < times.size(); ++i) {
    threads_[i].set_end(polls ? now + IdlePolicy::kAnswerHolds : now);
    const bool halts = times[i].idle - times_before_[i].idle >= kIdleMin;
    if (!polls || !halts || !outcome_) continue;
    outcome_ = threads_[i].start();
    has_polled_ = true;
  }
  times_before_ = times;
  deciding_.store(false);
}

base::Duration IdlePolling::cpu_time() const {
  base::Duration total{0};
  for (const IdleThread& thread : threads_) total += thread.cpu_time();
  return total;
}

bool IdlePolling::tell_outcome() {
  base::Logger& log = loops_.front()->log();
  if (!outcome_) {
    LOG_WARN(log, "io",
             "idle cores cannot poll ({error}), so records may wait for a core to wake: allow a "
             "thread for each core, sched_setaffinity and sched_setscheduler, or set "
             "moldau.idle.poll=never",
             outcome_.error().to_string());
    return false;
  }
  if (has_polled_ && mode_ == IdlePoll::kAuto && !std::exchange(told_, true)) {
    LOG_INFO(log, "io",
             "the host is slow to wake idle cores, so they poll while many consumers wait for "
             "records: lower latency, shown as CPU time; moldau.idle.poll=never turns it off");
  }
  return true;
}

}  // namespace moldau::io::internal
