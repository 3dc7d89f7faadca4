// Forwarding (KIP-590): a request for the controller travels as it came, in an Envelope that names
// the client's principal and address; the controller's answer comes back as the client will see it.
// It is read here first, so that a malformed one ends where its connection is, and quotas are asked
// here: controllers slow nobody down. On the loop of the connection.
#pragma once

#include <algorithm>
#include <concepts>
#include <expected>
#include <memory>

#include "apis/api.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "controller_server/controller_answers.h"
#include "controller_server/request_deadline.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/envelope_request.h"
#include "wire/frame.h"

namespace moldau::broker {

// A frame, header and body, as the controller gets it from this client.
[[nodiscard]] wire::EnvelopeRequest envelope_of(const RequestContext& context,
                                                base::SharedBytes frame);

// Returns when this broker has applied what the controller had committed at the call, so that a
// client that has created a topic finds it here at once. False when the controller did not tell how
// much that is, or this broker lags too far. Loop 0.
rt::Task<bool> catch_up(BrokerServices* broker);

// The controller's answer to a frame, header and body, or why there is none, which the log tells:
// kRequestTimedOut when no controller was found until the deadline or within request.timeout.ms,
// kUnknownServerError when it did not take the Envelope.
rt::Task<std::expected<base::SharedBytes, wire::ErrorCode>> ask_controller(ApiContext& shard,
                                                                           RequestContext context,
                                                                           base::SharedBytes frame,
                                                                           base::Instant deadline);

// What the client is told then. A node that stops closes the connection instead, and the client
// looks for the cluster again.
template <class RequestType>
Answer refuse_forwarded(ApiContext& shard, const RequestContext& context,
                        const RequestType& message, wire::ErrorCode error) {
  if (!shard.broker().serving()) return {.frame = std::nullopt, .close = true};
  auto response = refuse_all(message, error);
  fit_to_version(response, context.api_version);
  return answer(shard, context, response);
}

// The controller's answer, with the longer of its pause and ours: the connection is here, and so
// are its errors counted. One that we cannot read goes to the client as it is.
template <class Response>
Answer throttled_frame(ApiContext& shard, const RequestContext& context, base::SharedBytes frame,
                       base::Milliseconds32 throttle) {
  wire::Reader in(frame);
  Response response;
  if (wire::decode_response_header(context.api_key, context.api_version, in) &&
      decode(response, context.api_version, in)) {
    if constexpr (requires { response.throttle_time_ms; }) {
      throttle = std::max(response.throttle_time_ms, throttle);
    }
    return throttled_answer(shard, context, response, throttle);
  }
  Answer answered{.frame = base::ByteChain(std::move(frame))};
  answered.throttle = throttle;
  return answered;
}

[[nodiscard]] bool has_default_replicas(const wire::CreateTopicsRequest& request);

// The steps of forwarding that depend on the message type.
class ForwardedMessage {
 public:
  virtual ~ForwardedMessage() = default;
  virtual std::optional<Answer> read(ApiContext& shard, const Request& request) = 0;
  [[nodiscard]] virtual base::Instant deadline(base::Instant now) const = 0;
  // Whether it creates a topic with the default replication factor.
  [[nodiscard]] virtual bool takes_default_replicas() const = 0;
  virtual Answer refuse(ApiContext& shard, const RequestContext& context,
                        wire::ErrorCode error) const = 0;
  virtual Answer respond(ApiContext& shard, const RequestContext& context, base::SharedBytes frame,
                         base::Milliseconds32 throttle) const = 0;
};

template <class RequestType>
class ForwardedAs final : public ForwardedMessage {
 public:
  std::optional<Answer> read(ApiContext& shard, const Request& request) override {
    return read_body(shard, request, message_);
  }
  [[nodiscard]] base::Instant deadline(base::Instant now) const override {
    return deadline_of(message_, now);
  }
  [[nodiscard]] bool takes_default_replicas() const override {
    if constexpr (std::same_as<RequestType, wire::CreateTopicsRequest>) {
      return has_default_replicas(message_);
    } else {
      return false;
    }
  }
  Answer refuse(ApiContext& shard, const RequestContext& context,
                wire::ErrorCode error) const override {
    return refuse_forwarded(shard, context, message_, error);
  }
  Answer respond(ApiContext& shard, const RequestContext& context, base::SharedBytes frame,
                 base::Milliseconds32 throttle) const override {
    return throttled_frame<ResponseOf<RequestType>>(shard, context, std::move(frame), throttle);
  }

 private:
  RequestType message_;
};

rt::Task<Answer> forward_message(ApiContext* shard, Request request,
                                 std::unique_ptr<ForwardedMessage> message);

// The `serve` of a row whose requests the controller executes.
template <class RequestType>
[[clang::coro_wrapper]] rt::Task<Answer> forward(ApiContext* shard, Request request) {
  return forward_message(shard, std::move(request), std::make_unique<ForwardedAs<RequestType>>());
}

}  // namespace moldau::broker
