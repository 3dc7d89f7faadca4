#include "io/internal/thread_pool.h"

#include <algorithm>
#include <cerrno>
#include <pthread.h>
#include <semaphore.h>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace moldau::io::internal {

// A semaphore for each thread: a condition variable wakes whom it likes, mostly the one that has
// slept longest, and that one pays a second system call for the mutex.
struct ThreadPool::Sleeper {
  Sleeper() { ::sem_init(&woken, 0, 0); }
  Sleeper(const Sleeper&) = delete;
  Sleeper& operator=(const Sleeper&) = delete;
  ~Sleeper() { ::sem_destroy(&woken); }

  void sleep() {
    while (::sem_wait(&woken) != 0) ASSERT(errno == EINTR);
  }

  sem_t woken{};
  Sleeper* next = nullptr;
};

ThreadPool::ThreadPool(std::string name, std::size_t threads_max, base::LogSink& log, Waking waking,
                       ThreadStarter starter)
    : name_(std::move(name)),
      threads_max_(threads_max),
      log_(&log),
      waking_(waking),
      starter_(starter) {
  ASSERT(threads_max_ > 0);
}

rt::IoResult<void> ThreadPool::start() {
  const std::lock_guard lock(mutex_);
  ASSERT(threads_.empty());
  return add_thread();
}

void ThreadPool::close() {
  Sleeper* all = nullptr;
  {
    const std::lock_guard lock(mutex_);
    closing_ = true;
    all = take_sleepers(threads_.size());
  }
  wake(all);
  for (const pthread_t thread : threads_) ::pthread_join(thread, nullptr);
  threads_.clear();
}

std::size_t ThreadPool::threads() const {
  const std::lock_guard lock(mutex_);
  return threads_.size();
}

void ThreadPool::submit(const PoolChain& chain) {
  if (chain.size() == 0) return;
  Sleeper* needed = nullptr;
  bool refused = false;
  {
    const std::lock_guard lock(mutex_);
    ASSERT(!closing_);
    ASSERT(!threads_.empty());
    (last_ == nullptr ? first_ : last_->pool_next) = chain.first_;
    last_ = chain.last_;
    queued_ += chain.size();
    needed = take_needed_sleepers();
    refused = !grow() && !std::exchange(refusal_said_, true);
  }
  wake(needed);
  if (!refused) return;
  log_->write(base::LogLevel::kWarn, "io",
              {"cannot start another {pool} thread and go on with {threads}: raise the limit on "
               "processes (ulimit -u, pids.max) or on memory",
               {name_, threads()}});
}

ThreadPool::Sleeper* ThreadPool::take_sleepers(std::size_t wanted) {
  Sleeper* taken = nullptr;
  for (; coming_ < wanted && sleepers_ != nullptr; ++coming_, --asleep_) {
    Sleeper* sleeper = std::exchange(sleepers_, sleepers_->next);
    sleeper->next = std::exchange(taken, sleeper);
  }
  return taken;
}

ThreadPool::Sleeper* ThreadPool::take_needed_sleepers() {
  return take_sleepers(waking_ == Waking::kAll ? queued_ : std::min<std::size_t>(queued_, 1));
}

void ThreadPool::wake(Sleeper* first) {
  // Once it is woken a sleeper is its thread's again.
  while (first != nullptr) ::sem_post(&std::exchange(first, first->next)->woken);
}

bool ThreadPool::grow() {
  if (submits_to_retry_ > 0) {
    --submits_to_retry_;
    return true;
  }
  while (asleep_ + coming_ < queued_ && threads_.size() < threads_max_) {
    if (add_thread()) continue;
    submits_to_retry_ = kSubmitsBeforeRetry;
    return false;
  }
  return true;
}

rt::IoResult<void> ThreadPool::add_thread() {
  // Work may recurse as deep as a job of a loop does.
  threads_.push_back(TRY(starter_(name_, kLoopStackBytes, &ThreadPool::enter, this)));
  ++coming_;
  return {};
}

void* ThreadPool::enter(void* pool) {
  static_cast<ThreadPool*>(pool)->run();
  return nullptr;
}

void ThreadPool::run() {
  Sleeper self;
  std::unique_lock lock(mutex_);
  --coming_;
  for (;;) {
    while (first_ == nullptr) {
      if (closing_) return;
      self.next = std::exchange(sleepers_, &self);
      ++asleep_;
      lock.unlock();
      self.sleep();
      lock.lock();
      --coming_;
    }
    PoolTask& task = *first_;
    first_ = task.pool_next;
    if (first_ == nullptr) last_ = nullptr;
    --queued_;
    Sleeper* needed = take_needed_sleepers();
    lock.unlock();
    wake(needed);
    task.execute(task);
    lock.lock();
  }
}

}  // namespace moldau::io::internal
