// Confluent's REST API on a port of its own. It logs callers in as the node's other HTTP listener
// does, and words every refusal as the clients of a registry expect it. Loop 0.
#pragma once

#include <expected>
#include <string>

#include "http/http_server.h"

namespace moldau::registry_rest {

class RestServer {
 public:
  RestServer(broker::Admin& admin, rt::Loop& loop, console::HttpServerOptions options);

  // Listens; the error is a sentence for the operator.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> start() {
    co_return co_await server_.start();
  }
  [[nodiscard]] rt::Task<> stop() { co_await server_.stop(); }

 private:
  console::HttpServer server_;
};

}  // namespace moldau::registry_rest
