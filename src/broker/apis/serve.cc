// The coroutine around every handler of a decoded request.
#include "apis/serve.h"

namespace moldau::broker {
namespace {

struct HandlerAwaiter {
  HandlerCall* call;

  [[nodiscard]] bool await_ready() const { return false; }
  [[nodiscard]] std::coroutine_handle<> await_suspend(rt::Awaiting caller) const {
    return call->start(caller);
  }
  void await_resume() const { call->finish(); }
};

}  // namespace

rt::Task<Answer> run_handler(std::unique_ptr<HandlerCall> call, void* owner, ApiContext* shard,
                             Request request) {
  // As a local, the handler's frame is destroyed before the request in a simulated crash.
  const std::unique_ptr<HandlerCall> handler = std::move(call);
  if (auto refused = handler->prepare(owner, *shard, request)) co_return std::move(*refused);
  co_await HandlerAwaiter{handler.get()};
  base::Milliseconds32 throttle(0);
  if (handler->obeys_quotas() && has_quotas(*shard)) {
    throttle = co_await pause_after_request(*shard, request.context);
  }
  co_return handler->respond(*shard, request.context, throttle);
}

}  // namespace moldau::broker
