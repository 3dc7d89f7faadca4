#include "io/internal/idle_thread.h"

#include <cerrno>
#include <cstdint>
#include <ctime>
#include <sched.h>
#include <utility>

#include "base/result.h"
#include "io/internal/clock.h"

namespace moldau::io::internal {

IdleThread::IdleThread(std::size_t cpu, ThreadStarter starter)
    : only_cpu_(cpu / CPU_SETSIZE + 1), starter_(starter) {
  CPU_SET_S(cpu, only_cpu_.size() * sizeof(cpu_set_t), only_cpu_.data());
}

IdleThread::~IdleThread() {
  set_end({});
  if (thread_) ::pthread_join(*thread_, nullptr);
}

rt::IoResult<void> IdleThread::start() {
  if (thread_ && ::pthread_tryjoin_np(*thread_, nullptr) != 0) return {};
  thread_.reset();
  if (refused_ != 0) return std::unexpected(rt::io_error_from_errno(refused_));
  const auto enter = [](void* self) -> void* {
    static_cast<IdleThread*>(self)->run();
    return nullptr;
  };
  thread_ = TRY(starter_("io-idle", kPoolStackBytes, enter, this));
  return {};
}

void IdleThread::run() {
  const sched_param no_priority{};
  if (::sched_setaffinity(0, only_cpu_.size() * sizeof(cpu_set_t), only_cpu_.data()) != 0 ||
      ::sched_setscheduler(0, SCHED_IDLE, &no_priority) != 0) {
    refused_ = errno;
    return;
  }
  const std::uint64_t cpu_ns_before = cpu_ns_.value();
  base::Instant now = monotonic_now();
  while (now < end_.load()) {
    // The class gives way at once only to threads of the same cgroup and session.
    ::sched_yield();
    const base::Duration used = read_clock(CLOCK_THREAD_CPUTIME_ID);
    cpu_ns_.set(cpu_ns_before + static_cast<std::uint64_t>(used.count()));
    const base::Instant before = std::exchange(now, monotonic_now());
    if (now - before >= kBusyAfter) return;
  }
}

}  // namespace moldau::io::internal
