// A Bill says for which principal a task works, and adds up the time that worker threads spend on
// the task. A task passes its bill on to all tasks that it awaits, also on other loops. A spawned
// task has no bill, since it may outlive the request: give it one with billed_to().
#pragma once

#include <atomic>
#include <coroutine>

#include "base/pool_owner.h"
#include "base/time.h"

namespace moldau::rt {

class Bill {
 public:
  explicit Bill(base::PoolOwner of = base::PoolOwner::kNobody) : owner(of) {}

  // Adds time that a worker has spent. Any thread.
  void add(base::Duration time) { spent_.fetch_add(time.count(), std::memory_order_relaxed); }
  // Returns the time that was added since the last call.
  [[nodiscard]] base::Duration settle() { return base::Duration(spent_.exchange(0)); }

  base::PoolOwner owner;

 private:
  std::atomic<base::Duration::rep> spent_ = 0;
};

[[nodiscard]] inline base::PoolOwner owner_of(const Bill* bill) {
  return bill == nullptr ? base::PoolOwner::kNobody : bill->owner;
}

// A parameter type for await_suspend(). It holds the awaiting coroutine, and its bill if it has
// one.
struct Awaiting {
  template <class Promise>
  Awaiting(std::coroutine_handle<Promise> coroutine) noexcept : handle(coroutine) {
    if constexpr (requires { coroutine.promise().bill; }) bill = coroutine.promise().bill;
  }

  std::coroutine_handle<> handle;
  Bill* bill = nullptr;
};

// `Bill* bill = co_await CurrentBill();` yields the running task's bill, or null if it has none. It
// does not wait.
class CurrentBill {
 public:
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  bool await_suspend(Awaiting awaiting) noexcept {
    bill_ = awaiting.bill;
    return false;
  }
  [[nodiscard]] Bill* await_resume() const noexcept { return bill_; }

 private:
  Bill* bill_ = nullptr;
};

}  // namespace moldau::rt
