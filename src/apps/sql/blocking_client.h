// BlockingClient lets a thread that computes use the Kafka client, which lives on a loop of another
// thread: run() hands it a task and waits. Meanwhile and in between, the loop fetches ahead and
// keeps up heartbeats. Made, used and destroyed on one thread, never the loop's.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "client/cluster.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "sql/error.h"

namespace moldau::sql {

[[nodiscard]] Error error_of(const client::ClientError& error);

class BlockingClient {
 public:
  static constexpr base::Duration kTick = std::chrono::milliseconds(100);

  // Anybody may set `cancel`, a signal handler too. Calls then have a few seconds to finish.
  BlockingClient(rt::Loop& loop, client::ClusterOptions options, const std::atomic<bool>& cancel);
  BlockingClient(const BlockingClient&) = delete;
  BlockingClient& operator=(const BlockingClient&) = delete;
  ~BlockingClient();

  void run(rt::Task<> task);
  template <class T, class E>
  [[nodiscard]] std::expected<T, E> wait_for(rt::Task<std::expected<T, E>> task) {
    std::expected<T, E> result = std::unexpected(E{});
    run(keep_result(std::move(task), &result));
    return result;
  }
  template <class T>
  [[nodiscard]] Result<T> call(rt::Task<client::ClientResult<T>> task) {
    client::ClientResult<T> result = wait_for(std::move(task));
    if (!result) return std::unexpected(error_of(result.error()));
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }
  // Ends early when cancelled.
  void pause(base::Duration duration);

  [[nodiscard]] bool cancel_requested() const { return cancel_->load(); }
  // The clock of the thread that computes: how often kTick has passed.
  [[nodiscard]] std::uint64_t ticks() const { return ticks_.load(std::memory_order_relaxed); }

  // For tasks to use, on the loop.
  [[nodiscard]] client::Cluster* cluster() { return &cluster_; }
  [[nodiscard]] rt::StopToken cancel_token() { return rt::StopToken(cancelled_); }

 private:
  template <class T>
  static rt::Task<> keep_result(rt::Task<T> task, T* into) {
    *into = co_await std::move(task);
  }
  rt::Task<> open();
  rt::Task<> keep_time();
  rt::Task<> idle_for(base::Duration duration);
  rt::Task<> close();

  rt::Loop* loop_;
  const std::atomic<bool>* cancel_;
  std::atomic<int> finished_{0};
  std::atomic<std::uint64_t> ticks_{0};
  client::Cluster cluster_;
  rt::StopSource cancelled_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::sql
