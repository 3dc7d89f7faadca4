#include "io/runtime.h"

#include <coroutine>
#include <csignal>
#include <optional>
#include <string>
#include <sys/resource.h>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "io/internal/event_loop.h"
#include "io/internal/heap.h"
#include "io/internal/idle_polling.h"
#include "io/internal/load_watcher.h"
#include "io/internal/loop_thread.h"
#include "io/internal/memory_trimmer.h"
#include "io/internal/ring.h"
#include "io/internal/shared.h"
#include "io/internal/signals.h"
#include "io/internal/threads.h"

namespace moldau::io {

namespace internal {

namespace {

class LoopRuntime final : public Runtime {
 public:
  LoopRuntime(const RuntimeOptions& options, std::size_t cores, DiskBackend backend)
      : shared_(options, cores, backend) {
    for (std::size_t i = 0; i < cores; ++i) crew_.threads.emplace_back(i, cores, crew_);
    for (std::size_t i = 0; i < cores; ++i) {
      std::uint64_t seed = 0;
      EventLoop::random_bytes(std::as_writable_bytes(std::span(&seed, 1)));
      crew_.loops.push_back(std::make_unique<EventLoop>(i, shared_, crew_, seed));
      faces_.push_back(crew_.loops.back().get());
    }
    signals_.emplace(*crew_.loops.front());
    trimmer_.emplace(shared_, faces_);
    const bool may_poll = options.idle_poll != IdlePoll::kNever;
    idle_polling_.emplace(options.idle_poll, may_poll ? this_machine() : Machine{}, faces_,
                          shared_.blocking);
  }

  // Threads of the pools may still be on their way out of a loop that they posted to.
  ~LoopRuntime() override { shared_.close(); }

  [[nodiscard]] rt::IoResult<void> open() {
    TRY(shared_.start());
    for (LoopThread& thread : crew_.threads) TRY(thread.open());
    if (shared_.options.handle_signals) TRY(signals_->open());
    return {};
  }

  [[nodiscard]] rt::Loops loops() const override { return faces_; }
  [[nodiscard]] int run(rt::Task<int> main) override;
  [[nodiscard]] rt::Task<int> wait_for_signal(rt::StopToken token) override {
    co_return co_await signals_->wait(token);
  }
  [[nodiscard]] DiskBackend disk_backend() const override { return shared_.disk_backend; }
  [[nodiscard]] base::Duration idle_poll_time() const override { return idle_polling_->cpu_time(); }

 private:
  [[nodiscard]] bool start_threads();
  [[nodiscard]] bool start_load_watcher();
  [[nodiscard]] rt::Task<int> with_timers(rt::Task<int> main);

  Shared shared_;
  Crew crew_;
  LoadWatcher watcher_{crew_};
  std::vector<rt::Loop*> faces_;
  std::optional<Signals> signals_;
  std::optional<MemoryTrimmer> trimmer_;
  std::optional<IdlePolling> idle_polling_;
  std::vector<pthread_t> threads_;  // all but the caller's
  bool ran_ = false;
};

// The frame around the main task: stops loop 0 when it has returned.
struct MainRun {
  struct promise_type {
    MainRun get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_always initial_suspend() noexcept { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_void() noexcept {}
    void unhandled_exception() noexcept {
      base::assertion_failed("no exception leaves a coroutine", __FILE__, __LINE__);
    }
  };
  std::coroutine_handle<promise_type> handle;
};

MainRun run_main(rt::Task<int> main, EventLoop& loop, int& code) {
  code = co_await std::move(main);
  loop.stop();
}

rt::Task<int> LoopRuntime::with_timers(rt::Task<int> main) {
  trimmer_->start();
  idle_polling_->start();
  const int code = co_await std::move(main);
  idle_polling_->stop();
  trimmer_->stop();
  co_return code;
}

template <class Runner>
void* enter_run(void* runner) {
  static_cast<Runner*>(runner)->run();
  return nullptr;
}

// A thread that has no loop only sleeps. It starts now, so that it cannot be refused under load.
bool LoopRuntime::start_threads() {
  for (std::size_t i = 1; i < crew_.threads.size(); ++i) {
    const auto started = start_thread_named("io-loop-" + std::to_string(i), kLoopStackBytes,
                                            enter_run<LoopThread>, &crew_.threads[i]);
    if (!started) {
      LOG_ERROR(faces_.front()->log(), "io",
                "cannot start the thread of loop {loop} ({error}): try --cores {cores}", i,
                started.error().to_string(), i);
      return false;
    }
    threads_.push_back(*started);
  }
  return true;
}

bool LoopRuntime::start_load_watcher() {
  if (!shared_.options.threads_follow_load || crew_.loops.size() == 1) return false;
  const auto started =
      start_thread_named("io-load", kPoolStackBytes, enter_run<LoadWatcher>, &watcher_);
  if (!started) {
    LOG_WARN(faces_.front()->log(), "io",
             "cannot start the thread that follows the load ({error}), so each loop keeps a thread "
             "of its own: raise the limit on processes (ulimit -u, pids.max) or on memory",
             started.error().to_string());
    return false;
  }
  threads_.push_back(*started);
  return true;
}

int LoopRuntime::run(rt::Task<int> main) {
  ASSERT(!std::exchange(ran_, true));
  constexpr int kNotStarted = 1;
  int code = kNotStarted;
  EventLoop& first = *crew_.loops.front();
  const MainRun whole = run_main(with_timers(std::move(main)), first, code);
  rt::ResumeJob start;
  start.waiter = whole.handle;
  if (start_threads()) {
    first.post(start);
    const bool watched = start_load_watcher();
    // The hand-over also gives each loop its first turn.
    for (const auto& loop : crew_.loops) loop->hand_over(watched ? 0 : loop->index());
  } else {
    first.stop();
  }
  crew_.threads.front().run();
  watcher_.stop();
  for (const pthread_t thread : threads_) ::pthread_join(thread, nullptr);
  // The frame may own what other loops left to loop 0's end.
  whole.handle.destroy();
  for (const auto& loop : crew_.loops) loop->drain();
  signals_->close();
  return code;
}

}  // namespace
}  // namespace internal

std::string_view to_string(DiskBackend backend) {
  switch (backend) {
    case DiskBackend::kAuto:
      return "auto";
    case DiskBackend::kUring:
      return "uring";
    case DiskBackend::kWorkers:
      return "workers";
  }
  UNREACHABLE();
}

namespace {

// The usual soft limit is small for the sake of programs that use select(). Java raises it, too.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  [[maybe_unused]] const int raised = ::setrlimit(RLIMIT_NOFILE, &limit);  // Or it stays.
}

}  // namespace

rt::IoResult<std::unique_ptr<Runtime>> Runtime::create(RuntimeOptions options) {
  const std::size_t cores = options.cores == 0 ? available_cores() : options.cores;
  ASSERT(options.disk_threads_max > 0);
  DiskBackend backend = options.disk;
  std::optional<rt::IoError> refused;
  if (backend != DiskBackend::kWorkers) {
    if (const auto probed = internal::probe_ring(); !probed) refused = probed.error();
    if (refused && backend == DiskBackend::kUring) return std::unexpected(*refused);
    backend = refused ? DiskBackend::kWorkers : DiskBackend::kUring;
  }
  ::signal(SIGPIPE, SIG_IGN);
  raise_descriptor_limit();
  internal::pool_large_blocks(cores);
  internal::limit_thread_caches(cores * internal::kThreadCacheBytesPerCore);
  auto runtime = std::make_unique<internal::LoopRuntime>(options, cores, backend);
  TRY(runtime->open());
  base::Logger& log = runtime->loop(0).log();
  if (refused) {
    LOG_INFO(log, "io", "{loops} loops, disk through threads (io_uring: {error})", cores,
             refused->to_string());
  } else {
    LOG_INFO(log, "io", "{loops} loops, disk through {disk}", cores,
             backend == DiskBackend::kUring ? "io_uring" : "threads");
  }
  return runtime;
}

}  // namespace moldau::io
