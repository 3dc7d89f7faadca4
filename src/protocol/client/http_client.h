// The HTTP client. call_http() makes one request on a connection of its own, and HttpPool keeps
// connections for later requests. Neither follows redirects or tries again. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/task.h"
#include "security/http_text.h"

namespace moldau::client {

struct HttpCall {
  rt::Endpoint server;
  rt::TlsContextRef tls;               // null for plain HTTP
  std::string request;                 // head and body
  base::Duration connect_timeout{0};   // for the connection, and again for the TLS handshake
  base::Duration read_timeout{0};      // from the request to the end of the response
  std::size_t response_bytes_max = 0;  // with the head
  base::SharedBytes body{};            // sent after `request`, without a copy
  base::Duration quiet_timeout{0};     // without any progress; 0 for none
};

// The caller words the message, because it knows the setting or the flag that helps.
struct HttpError {
  // A stop of the token while the response is due counts as a timeout.
  enum class Kind : std::uint8_t {
    kConnect,
    kTls,
    kSend,
    kTimeout,
    kCutOff,
    kMalformed,
    kTooLarge
  };
  Kind kind;
  std::string cause;  // the runtime's message, for the first three kinds
  std::size_t received_bytes = 0;
  bool interrupted = false;  // with kTls: the server left or fell silent, and rejected nothing
};

// A response of any status is a success.
using HttpResult = std::expected<security::HttpResponse, HttpError>;

rt::Task<HttpResult> call_http(rt::Loop* loop, HttpCall call, rt::StopToken token = {});

struct HttpReply {
  security::HttpResponse head;  // with an empty body
  base::SharedBytes body;
};

// All calls of one pool go to the same server, and any number may be in flight.
class HttpPool {
 public:
  explicit HttpPool(rt::Loop& loop) : loop_(&loop) {}

  // The server may have closed a kept connection meanwhile: the caller tries again if it may.
  rt::Task<std::expected<HttpReply, HttpError>> call(HttpCall call, rt::StopToken token);
  void close_idle() { idle_.clear(); }

 private:
  struct Idle {
    rt::ConnectionPtr connection;
    base::Instant since;
  };

  rt::Loop* loop_;
  std::vector<Idle> idle_;  // the oldest first
};

}  // namespace moldau::client
