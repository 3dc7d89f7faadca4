#include "objects/rationed_store.h"

#include <algorithm>
#include <utility>

#include "objects/internal/arguments.h"
#include "rt/sync.h"

namespace moldau::objects {
namespace {

// A call that ends on another loop wakes nobody here.
constexpr base::Duration kRationLookEvery = std::chrono::milliseconds(10);

class RationedStore final : public Store {
 public:
  RationedStore(rt::Loop& loop, std::unique_ptr<Store> store,
                std::shared_ptr<std::atomic<std::size_t>> calls)
      : loop_(&loop), store_(std::move(store)), calls_(std::move(calls)), ended_(loop) {}

  [[nodiscard]] const std::string& url() const override { return store_->url(); }
  rt::Task<Result<void>> put(std::string key, Source* source, Limit limit) override {
    co_return co_await in_turn(store_->put(std::move(key), source, limit), limit);
  }
  rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                   std::optional<Version> expected, Limit limit) override {
    co_return co_await in_turn(
        store_->put_if(std::move(key), std::move(bytes), std::move(expected), limit), limit);
  }
  rt::Task<Result<void>> copy(std::string from, std::string to, Limit limit) override {
    co_return co_await in_turn(store_->copy(std::move(from), std::move(to), limit), limit);
  }
  rt::Task<Result<void>> remove(std::string key, Limit limit) override {
    co_return co_await in_turn(store_->remove(std::move(key), limit), limit);
  }
  rt::Task<Result<Object>> get(std::string key, Limit limit) override {
    co_return co_await in_turn(store_->get(std::move(key), limit), limit);
  }
  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, Limit limit) override {
    co_return co_await in_turn(store_->get_range(std::move(key), position, length, limit), limit);
  }
  rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) override {
    co_return co_await in_turn(store_->size(std::move(key), limit), limit);
  }
  rt::Task<Result<Page>> list(ListRequest request, Limit limit) override {
    co_return co_await in_turn(store_->list(std::move(request), limit), limit);
  }
  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                      Limit limit) override {
    co_return co_await in_turn(store_->sweep(std::move(prefix), age, limit), limit);
  }

 private:
  bool take_turn() {
    std::size_t now = calls_->load();
    while (now < kRationedCallsMax && !calls_->compare_exchange_weak(now, now + 1)) {
    }
    return now < kRationedCallsMax;
  }

  template <class T>
  rt::Task<Result<T>> in_turn(rt::Task<Result<T>> call, Limit limit) {
    const base::Instant deadline = loop_->now() + limit.timeout;
    // Whoever waits here already goes first.
    for (bool may_try = !ended_.has_waiters(); !may_try || !take_turn(); may_try = true) {
      if (loop_->now() >= deadline) {
        co_return internal::failure(Error::Kind::kUnavailable,
                                    url() +
                                        " has been busy with earlier calls until the timeout; "
                                        "its file system is slow or hangs");
      }
      if (!co_await ended_.wait(std::min(deadline, loop_->now() + kRationLookEvery), limit.token)) {
        co_return internal::failure(Error::Kind::kStopped, "the call was stopped");
      }
    }
    Result<T> result = co_await std::move(call);
    calls_->fetch_sub(1);
    ended_.notify_one();
    co_return result;
  }

  rt::Loop* loop_;
  std::unique_ptr<Store> store_;
  std::shared_ptr<std::atomic<std::size_t>> calls_;
  rt::Signal ended_;
};

}  // namespace

std::unique_ptr<Store> ration(rt::Loop& loop, std::unique_ptr<Store> store,
                              std::shared_ptr<std::atomic<std::size_t>> calls) {
  return std::make_unique<RationedStore>(loop, std::move(store), std::move(calls));
}

}  // namespace moldau::objects
