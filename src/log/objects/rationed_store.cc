#include "objects/rationed_store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/trace.h"
#include "objects/internal/arguments.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::objects {
namespace {

// A call that ends on another loop wakes nobody here.
constexpr base::Duration kRationLookEvery = std::chrono::milliseconds(10);
// After its timeout or a stop, a call has so long to end by itself, with a clear outcome.
constexpr base::Duration kHungAfter = std::chrono::seconds(2);

// What a call shares with its caller, whom it may outlive. A put reads through it.
class Flight final : public Source {
 public:
  Flight(rt::Loop& loop, base::Duration timeout, bool writes, Source* source = nullptr)
      : loop_(&loop),
        timeout_(timeout),
        writes_(writes),
        source_(source),
        size_(source == nullptr ? 0 : source->size()),
        changed_(loop) {}

  [[nodiscard]] bool writes() const { return writes_; }
  [[nodiscard]] Limit limit() { return {.token = rt::StopToken(stop_), .timeout = timeout_}; }
  [[nodiscard]] std::uint64_t size() const override { return size_; }
  rt::Task<std::expected<base::SharedBytes, std::string>> read(std::uint64_t position,
                                                               std::size_t length) override {
    if (source_ == nullptr) co_return std::unexpected("the call was given up");
    reading_ = true;
    auto bytes = co_await source_->read(position, length);
    reading_ = false;
    if (!stop_.stop_requested()) hung_at_ = loop_->now() + timeout_ + kHungAfter;
    changed_.notify_all();
    co_return bytes;
  }

  void end() {
    ended_ = true;
    changed_.notify_all();
  }

  // Until the call has ended or hangs. From then on it does not use the caller's source.
  rt::Task<> wait(rt::StopToken token) {
    hung_at_ = loop_->now() + timeout_ + kHungAfter;
    const rt::OnStop stopped(token, [this] {
      hung_at_ = std::min(hung_at_, loop_->now() + kHungAfter);
      stop_.request_stop();
      changed_.notify_all();
    });
    while (!ended_ && (reading_ || loop_->now() < hung_at_)) {
      co_await changed_.wait(reading_ ? base::kNever : hung_at_);
    }
    source_ = nullptr;
    stop_.request_stop();
  }

 private:
  rt::Loop* loop_;
  base::Duration timeout_;
  bool writes_;
  Source* source_;
  std::uint64_t size_;
  bool reading_ = false;
  bool ended_ = false;
  base::Instant hung_at_;
  rt::StopSource stop_;
  rt::Signal changed_;
};

class RationedStore final : public Store {
 public:
  RationedStore(rt::Loop& loop, std::unique_ptr<Store> store,
                std::shared_ptr<std::atomic<std::size_t>> calls)
      : loop_(&loop),
        store_(std::move(store)),
        calls_(std::move(calls)),
        ended_(loop),
        flights_(loop) {}

  [[nodiscard]] const std::string& url() const override { return store_->url(); }
  rt::Task<Result<void>> put(std::string key, Source* source, Limit limit) override {
    const auto flight = std::make_shared<Flight>(*loop_, limit.timeout, true, source);
    co_return co_await in_turn(flight, store_->put(std::move(key), flight.get(), flight->limit()),
                               limit);
  }
  rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                   std::optional<Version> expected, Limit limit) override {
    const auto flight = writing(limit);
    co_return co_await in_turn(
        flight,
        store_->put_if(std::move(key), std::move(bytes), std::move(expected), flight->limit()),
        limit);
  }
  rt::Task<Result<void>> copy(std::string from, std::string to, Limit limit) override {
    const auto flight = writing(limit);
    co_return co_await in_turn(
        flight, store_->copy(std::move(from), std::move(to), flight->limit()), limit);
  }
  rt::Task<Result<void>> remove(std::string key, Limit limit) override {
    const auto flight = writing(limit);
    co_return co_await in_turn(flight, store_->remove(std::move(key), flight->limit()), limit);
  }
  rt::Task<Result<Object>> get(std::string key, Limit limit) override {
    const auto flight = reading(limit);
    co_return co_await in_turn(flight, store_->get(std::move(key), flight->limit()), limit);
  }
  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, Limit limit) override {
    const auto flight = reading(limit);
    co_return co_await in_turn(
        flight, store_->get_range(std::move(key), position, length, flight->limit()), limit);
  }
  rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) override {
    const auto flight = reading(limit);
    co_return co_await in_turn(flight, store_->size(std::move(key), flight->limit()), limit);
  }
  rt::Task<Result<Page>> list(ListRequest request, Limit limit) override {
    const auto flight = reading(limit);
    co_return co_await in_turn(flight, store_->list(std::move(request), flight->limit()), limit);
  }
  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                      Limit limit) override {
    const auto flight = reading(limit);
    co_return co_await in_turn(flight, store_->sweep(std::move(prefix), age, flight->limit()),
                               limit);
  }

  rt::Task<> close() override {
    if (flights_.size() > 0) {
      LOG_WARN(loop_->log(), "tier",
               "the node has closed its data directories, and waits for the file system of {url}",
               url());
    }
    co_await flights_.join();
  }

 private:
  [[nodiscard]] std::shared_ptr<Flight> reading(const Limit& limit) const {
    return std::make_shared<Flight>(*loop_, limit.timeout, false);
  }
  [[nodiscard]] std::shared_ptr<Flight> writing(const Limit& limit) const {
    return std::make_shared<Flight>(*loop_, limit.timeout, true);
  }

  bool take_turn() {
    std::size_t now = calls_->load();
    while (now < kRationedCallsMax && !calls_->compare_exchange_weak(now, now + 1)) {
    }
    return now < kRationedCallsMax;
  }

  template <class T>
  rt::Task<> fly(std::shared_ptr<Flight> flight, rt::Task<Result<T>> call,
                 std::shared_ptr<std::optional<Result<T>>> result) {
    result->emplace(co_await std::move(call));
    calls_->fetch_sub(1);
    ended_.notify_one();
    flight->end();
  }

  template <class T>
  rt::Task<Result<T>> in_turn(std::shared_ptr<Flight> flight, rt::Task<Result<T>> call,
                              Limit limit) {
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
    const auto shared = std::make_shared<std::optional<Result<T>>>();
    flights_.spawn(fly(flight, std::move(call), shared));
    co_await flight->wait(limit.token);
    if (std::optional<Result<T>>& result = *shared) co_return std::move(*result);
    const Error::Kind unwritten =
        limit.token.stop_requested() ? Error::Kind::kStopped : Error::Kind::kUnavailable;
    co_return internal::failure(
        flight->writes() ? Error::Kind::kUnknown : unwritten,
        url() + " has not responded in time; its file system is slow or hangs");
  }

  rt::Loop* loop_;
  std::unique_ptr<Store> store_;
  std::shared_ptr<std::atomic<std::size_t>> calls_;
  rt::Signal ended_;
  rt::Scope flights_;  // last: its frames use the members above
};

}  // namespace

std::unique_ptr<Store> ration(rt::Loop& loop, std::unique_ptr<Store> store,
                              std::shared_ptr<std::atomic<std::size_t>> calls) {
  return std::make_unique<RationedStore>(loop, std::move(store), std::move(calls));
}

}  // namespace moldau::objects
