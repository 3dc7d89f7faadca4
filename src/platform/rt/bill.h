// A Bill says for whom a task works, and adds up the time that workers spend on it. A task hands
// its bill on to all that it awaits, also on other loops. A spawned task has none, since it may
// outlive the request: give it one with billed_to().
#pragma once

#include <atomic>
#include <coroutine>

#include "base/pool_owner.h"
#include "base/time.h"

namespace moldau::rt {

class Bill {
 public:
  explicit Bill(base::PoolOwner of = base::PoolOwner::kNobody) : owner(of) {}

  // Any thread.
  void add(base::Duration time) { spent_.fetch_add(time.count(), std::memory_order_relaxed); }
  // What was added since the last call.
  [[nodiscard]] base::Duration settle() { return base::Duration(spent_.exchange(0)); }

  base::PoolOwner owner;

 private:
  std::atomic<base::Duration::rep> spent_ = 0;
};

[[nodiscard]] inline base::PoolOwner owner_of(const Bill* bill) {
  return bill == nullptr ? base::PoolOwner::kNobody : bill->owner;
}

// As the parameter of await_suspend(): the coroutine that awaits, and its bill if it has one.
struct Awaiting {
  template <class Promise>
  Awaiting(std::coroutine_handle<Promise> coroutine) noexcept : handle(coroutine) {
    if constexpr (requires { coroutine.promise().bill; }) bill = coroutine.promise().bill;
  }

  std::coroutine_handle<> handle;
  Bill* bill = nullptr;
};

// Bill* bill = co_await CurrentBill(); null without one. It does not wait.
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
