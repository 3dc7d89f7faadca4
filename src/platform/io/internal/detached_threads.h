// DetachedThreads runs blocking calls that may hang on a server, on a bounded number of threads
// that start when they are needed. A caller passes a deadline and a stop token, and may abandon a
// running call, so a call must own all that it touches. A call that has not begun is dropped when
// its caller gives up, so the queue is no longer than the number of callers. Nobody joins the
// threads at the end. Any loop.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "base/time.h"
#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::io::internal {

class DetachedThreads {
 public:
  DetachedThreads(std::string name, std::size_t threads_max);
  DetachedThreads(const DetachedThreads&) = delete;
  DetachedThreads& operator=(const DetachedThreads&) = delete;
  ~DetachedThreads();

  // Runs `call` on one of the threads and returns its result. Fails with kTimedOut at the deadline,
  // with kStopped when the token stops, or with the reason why no thread could start.
  template <class Callable, class Result = rt::IoResult<std::invoke_result_t<Callable&>>>
  [[nodiscard]] rt::Task<Result> run(rt::Loop* loop, Callable call, base::Instant deadline,
                                     rt::StopToken token) {
    const auto result = std::make_shared<Result>(std::unexpected(rt::IoError()));
    Function function = [result, own = std::move(call)]() mutable {
      *result = Result(std::in_place, own());
    };
    const auto ended = co_await execute(loop, std::move(function), deadline, token);
    if (!ended) co_return std::unexpected(ended.error());
    co_return std::move(*result);
  }

 private:
  using Function = std::move_only_function<void()>;
  struct Waiter;
  struct Call;
  struct State;  // also held by the threads

  [[nodiscard]] rt::Task<rt::IoResult<void>> execute(rt::Loop* loop, Function function,
                                                     base::Instant deadline, rt::StopToken token);

  std::shared_ptr<State> state_;
};

}  // namespace moldau::io::internal
