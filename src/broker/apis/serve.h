// serve<&handler>() turns a handler into the Serve of a row: decode, handle, throttle, encode. One
// coroutine does that for all APIs. Only the plain functions of TypedCall are compiled for each
// message type. On the loop of the connection.
#pragma once

#include <coroutine>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "apis/api.h"

namespace moldau::broker {

// One call of a handler, without its message types. The methods are called once, in this order.
class HandlerCall {
 public:
  virtual ~HandlerCall() = default;

  // Decodes the request and prepares the handler. Returns an Answer for a malformed request.
  [[nodiscard]] virtual std::optional<Answer> prepare(void* owner, ApiContext& shard,
                                                      const Request& request) = 0;
  // The handler's coroutine, which resumes `caller` when it returns.
  [[nodiscard]] virtual std::coroutine_handle<> start(rt::Awaiting caller) = 0;
  // Keeps the response, and frees the handler's frame with the request.
  virtual void finish() = 0;
  [[nodiscard]] virtual bool obeys_quotas() const { return true; }
  [[nodiscard]] virtual Answer respond(ApiContext& shard, const RequestContext& context,
                                       base::Milliseconds32 throttle) = 0;
};

rt::Task<Answer> run_handler(std::unique_ptr<HandlerCall> call, void* owner, ApiContext* shard,
                             Request request);

// `Context` is ApiContext& or ApiContext*. A feature's handler may take its feature first.
template <class Handler>
struct HandlerTypes;
template <class Out, class Context, class In>
struct HandlerTypes<rt::Task<Out> (*)(Context, RequestContext, In)> {
  using Owner = void;
  using Message = In;
  using Response = Out;
};
template <class Out, class State, class Context, class In>
struct HandlerTypes<rt::Task<Out> (*)(State*, Context, RequestContext, In)> {
  using Owner = State;
  using Message = In;
  using Response = Out;
};

template <auto kHandle>
class TypedCall : public HandlerCall {
 public:
  using Types = HandlerTypes<decltype(kHandle)>;

  std::optional<Answer> prepare([[maybe_unused]] void* owner, ApiContext& shard,
                                const Request& request) final {
    typename Types::Message message;
    if (auto refused = read_body(shard, request, message)) return refused;
    const ShardArgument context(shard);
    if constexpr (std::is_void_v<typename Types::Owner>) {
      task_ = kHandle(context, request.context, std::move(message));
    } else {
      ASSERT(owner != nullptr);
      task_ =
          kHandle(static_cast<Types::Owner*>(owner), context, request.context, std::move(message));
    }
    return std::nullopt;
  }
  std::coroutine_handle<> start(rt::Awaiting caller) final {
    return awaiter().await_suspend(caller);
  }
  void finish() final {
    response_ = awaiter().await_resume();
    task_ = {};
  }
  Answer respond(ApiContext& shard, const RequestContext& context,
                 base::Milliseconds32 throttle) override {
    return throttled_answer(shard, context, response_, throttle);
  }

 protected:
  [[nodiscard]] const Types::Response& response() const { return response_; }

 private:
  // An awaiter only points at the frame, which task_ still owns.
  auto awaiter() { return std::move(task_).operator co_await(); }

  Types::Response response_;
  rt::Task<typename Types::Response> task_;
};

template <class Call>
[[clang::coro_wrapper]] rt::Task<Answer> serve_by(void* owner, ApiContext* shard, Request request) {
  return run_handler(std::make_unique<Call>(), owner, shard, std::move(request));
}

// `owner` becomes the handler's first argument, if it has such a parameter.
template <auto kHandle>
constexpr Serve serve(typename HandlerTypes<decltype(kHandle)>::Owner* owner = nullptr) {
  return {&serve_by<TypedCall<kHandle>>, owner};
}

}  // namespace moldau::broker
