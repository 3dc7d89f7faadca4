// Handing a task to the client's loop, and waiting for it.
#include "sql/blocking_client.h"

#include <coroutine>

#include "base/assert.h"
#include "rt/sleep.h"

namespace moldau::sql {
namespace {

// For the last commit, and for leaving a group.
constexpr base::Duration kCancelGrace = std::chrono::seconds(3);

// The frame around a task. It wakes the caller only once it is suspended for good, so that the
// caller may destroy it.
struct HandedOver {
  struct promise_type;
  struct Wake : std::suspend_always {
    std::atomic<int>* finished = nullptr;
    void await_suspend(std::coroutine_handle<>) const noexcept {
      std::atomic<int>* flag = finished;
      flag->store(1);
      flag->notify_one();
    }
  };
  struct promise_type {
    HandedOver get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }
    std::suspend_always initial_suspend() noexcept { return {}; }
    Wake final_suspend() noexcept { return {{}, finished}; }
    void return_void() noexcept {}
    void unhandled_exception() noexcept {
      base::assertion_failed("no exception leaves a coroutine", __FILE__, __LINE__);
    }
    std::atomic<int>* finished = nullptr;
    rt::ResumeJob start;
  };
  std::coroutine_handle<promise_type> handle;
};

HandedOver hand_over(rt::Task<> task) { co_await std::move(task); }

// A transaction or a place in a group is lost, and a new one can be had.
bool is_setback(wire::ErrorCode code) {
  using enum wire::ErrorCode;
  switch (code) {
    case kProducerFenced:
    case kInvalidProducerEpoch:
    case kInvalidProducerIdMapping:
    case kUnknownProducerId:
    case kOutOfOrderSequenceNumber:
    case kInvalidTxnState:
    case kConcurrentTransactions:
    case kTransactionAbortable:
    case kIllegalGeneration:
    case kUnknownMemberId:
    case kRebalanceInProgress:
    case kStaleMemberEpoch:
      return true;
    default:
      return false;
  }
}

}  // namespace

Error error_of(const client::ClientError& error) {
  if (error.kind == client::ClientErrorKind::kStopped) return cancelled().error();
  const bool transient = client::Cluster::worth_retrying(error) || is_setback(error.code);
  return {.kind = transient ? ErrorKind::kTransient : ErrorKind::kFailed, .message = error.message};
}

BlockingClient::BlockingClient(rt::Loop& loop, client::ClusterOptions options,
                               const std::atomic<bool>& cancel)
    : loop_(&loop), cancel_(&cancel), cluster_(loop, std::move(options)), scope_(loop) {
  run(open());
}

BlockingClient::~BlockingClient() { run(close()); }

void BlockingClient::run(rt::Task<> task) {
  ASSERT(!loop_->is_current());
  const HandedOver frame = hand_over(std::move(task));
  HandedOver::promise_type& promise = frame.handle.promise();
  promise.finished = &finished_;
  promise.start.waiter = frame.handle;
  finished_.store(0);
  loop_->post(promise.start);
  finished_.wait(0);
  frame.handle.destroy();
}

void BlockingClient::pause(base::Duration duration) { run(idle_for(duration)); }

rt::Task<> BlockingClient::idle_for(base::Duration duration) {
  co_await rt::sleep_for(*loop_, duration, cancel_token());
}

rt::Task<> BlockingClient::open() {
  scope_.spawn(keep_time());
  co_return;
}

rt::Task<> BlockingClient::keep_time() {
  while (!cancel_requested()) {
    if (!co_await rt::sleep_for(*loop_, kTick, scope_.token())) co_return;
    ticks_.fetch_add(1, std::memory_order_relaxed);
  }
  cancelled_.request_stop();
  if (co_await rt::sleep_for(*loop_, kCancelGrace, scope_.token())) co_await cluster_.close();
}

rt::Task<> BlockingClient::close() {
  co_await scope_.stop_and_join();
  co_await cluster_.close();
}

}  // namespace moldau::sql
