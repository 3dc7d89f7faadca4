// The far end of a tunnel: each stream is served by a ClientConnection of its own, under the
// principal and address that the stream speaks for. Streams count in no connection limit and are
// never idle: that is up to the end that has the client's socket. One loop.
#pragma once

#include "base/bytes.h"
#include "rt/net.h"
#include "rt/task.h"
#include "server/request_context.h"

namespace moldau::tunnel {
class Stream;
}

namespace moldau::broker {

class ClientConnection;
class Processor;

// Responds to the request for a tunnel, which `asker` has sent as `frame`, and returns when the
// tunnel has ended. Closing the connection ends it, and so does the end of the login of `carrier`.
rt::Task<> serve_tunnel(Processor* processor, ClientConnection* carrier, rt::Connection* connection,
                        RequestContext asker, base::SharedBytes frame);

// Returns when the tunnel has taken the frame. False when the stream has ended.
rt::Task<bool> send_on_stream(rt::Loop* loop, tunnel::Stream* stream, base::ByteChain frame);

}  // namespace moldau::broker
