// Sends the controller a request that this node has built itself. The controller authorizes it as a
// request of the principal in `context`. Runs on the shard's loop.
#pragma once

#include <expected>

#include "apis/forward.h"
#include "base/result.h"

namespace moldau::broker {

// Returns the controller's response. By default the request is sent in its oldest version, which
// every controller knows.
template <class Message>
rt::Task<std::expected<ResponseOf<Message>, wire::ErrorCode>> ask_controller_as(
    ApiContext* shard, RequestContext context, Message message, base::Instant deadline,
    std::int16_t version = Message::kMinVersion) {
  context.api_key = Message::kApiKey;
  context.api_version = version;
  const auto frame =
      wire::request_frame(message, context.api_version, context.correlation_id, context.client_id);
  if (!frame) co_return std::unexpected(wire::ErrorCode::kInvalidRequest);
  const base::SharedBytes told = CO_TRY(co_await ask_controller(
      *shard, context, frame->flatten().slice(sizeof(std::int32_t)), deadline));
  wire::Reader in(told);
  ResponseOf<Message> response;
  if (!wire::decode_response_header(context.api_key, context.api_version, in) ||
      !decode(response, context.api_version, in)) {
    co_return std::unexpected(wire::ErrorCode::kUnknownServerError);
  }
  co_return response;
}

}  // namespace moldau::broker
