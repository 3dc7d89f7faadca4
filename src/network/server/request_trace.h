// At log level trace each request and each answer of a connection is a line of the log: who asked,
// which API in which version, the correlation id, and the message as wire::print() shows it, up to
// kTracedMessageBytesMax. Records and other bytes, such as those of a password, are shown by their
// size, and values of settings that may be secrets are hidden. The message is read for it once
// more, so ask the logger first whether the level is on. Any loop.
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/trace.h"
#include "rt/net.h"
#include "server/request_context.h"
#include "server/slow_requests.h"

namespace moldau::broker {

inline constexpr std::size_t kTracedMessageBytesMax = std::size_t{4} << 10;

struct TracedRequest {
  const ListenerInfo& listener;
  const rt::Endpoint& peer;
  const ServedRequest& request;
};

// The body, without the header.
void trace_request(base::Logger& log, const TracedRequest& traced, const base::SharedBytes& body);
// Header and body, without the size.
void trace_answer(base::Logger& log, const TracedRequest& traced, const base::ByteChain& frame);

}  // namespace moldau::broker
