// Frames of the parts of a request, and of their responses. A part has the header of its request,
// so version, client id and correlation id stay the client's. Any loop.
#pragma once

#include <optional>
#include <utility>

#include "apis/api.h"
#include "base/bytes.h"
#include "server/request.h"
#include "wire/frame.h"

namespace moldau::broker::gateway {

// Nothing when the message cannot be written again: its tagged fields were out of order.
template <class Message>
[[nodiscard]] std::optional<base::ByteChain> frame_of(const Request& whole, const Message& part) {
  wire::Writer out(whole.body_from + wire::kHeaderBytesUsual);
  out.raw(whole.frame.span().first(whole.body_from));
  encode(part, whole.context.api_version, out);
  auto frame = out.finish();
  if (!frame) return std::nullopt;
  return std::move(*frame);
}

// A part for the handlers of this node.
[[nodiscard]] inline Request request_of(const Request& whole, const base::ByteChain& frame) {
  Request part = whole;
  part.frame = frame.flatten();
  part.share = nullptr;  // The whole request is counted, and parked, once.
  return part;
}

template <class Response>
[[nodiscard]] bool read_response(const RequestContext& context, base::SharedBytes frame,
                                 Response& response) {
  // A node of this cluster made it, however large it is.
  wire::Reader in(std::move(frame), SIZE_MAX);
  return wire::decode_response_header(context.api_key, context.api_version, in) &&
         decode(response, context.api_version, in);
}

}  // namespace moldau::broker::gateway
