// The two kinds of rt::Connection that a local client has in place of sockets. One loop.
#pragma once

#include "rt/net.h"
#include "rt/scope.h"
#include "tunnel/stream.h"

namespace moldau::broker::gateway {

struct PipeEnds {
  rt::ConnectionPtr client;
  rt::ConnectionPtr server;
};

// A pipe has no buffer: a send ends when the other end has received all of it. Closing either end
// closes both. The scope runs the reads for send_file().
[[nodiscard]] PipeEnds open_pipe(rt::Scope& scope, const rt::Endpoint& client,
                                 const rt::Endpoint& server);

// What is sent must be Kafka frames with their sizes. Each one leaves when it is whole.
[[nodiscard]] rt::ConnectionPtr connection_over(tunnel::StreamPtr stream);

}  // namespace moldau::broker::gateway
