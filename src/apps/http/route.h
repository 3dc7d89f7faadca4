// What a module needs to serve an HTTP route: Route, which it gives to Console::add(), the Exchange
// that its handler gets, and the Response that it returns. Handlers run on loop 0; work that takes
// long goes to rt::run_work().
#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "http/http.h"
#include "node/admin.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::client {
class Cluster;
}

namespace moldau::console {

class PooledClient;

inline constexpr std::string_view kJsonType = "application/json";
inline constexpr std::string_view kTextType = "text/plain; charset=utf-8";

struct Response {
  int status = 200;
  std::string content_type{kJsonType};
  std::string body;
  // Beside Content-Type, Content-Length and X-Content-Type-Options, which the server adds. Control
  // characters in a value become spaces.
  std::vector<HttpHeader> headers = {};
  bool close = false;  // the connection ends after it
};

// Both sides are sent alike. The second lets CO_TRY end a handler with a refusal.
template <class T>
using Refusable = std::expected<T, Response>;
using Outcome = Refusable<Response>;

// {"error":"SENTENCE"}; with 429 and 503 also Retry-After.
[[nodiscard]] std::unexpected<Response> refusal(int status, std::string_view sentence);

// One request, until its handler returns.
class Exchange {
 public:
  [[nodiscard]] virtual rt::Loop& loop() const = 0;
  [[nodiscard]] virtual broker::Admin& admin() const = 0;
  // request().header("cookie") is any header.
  [[nodiscard]] virtual const HttpRequest& request() const = 0;
  // What stood in the place of {name} in the route's path, without its percent escapes.
  [[nodiscard]] virtual const std::string& parameter(std::string_view name) const = 0;
  // The first value of a parameter of the query, decoded; query_pairs() has them all.
  [[nodiscard]] std::optional<std::string> query(std::string_view name) const;
  // Refuses what a page of another site has asked for. admit() does so by itself.
  [[nodiscard]] Refusable<void> check_site() const;
  // Stops when the peer has closed its side, and when the node stops.
  [[nodiscard]] virtual rt::StopToken token() = 0;
  // No response can be sent any more. Unlike token(), false for a peer that only sends no more.
  [[nodiscard]] virtual bool closed() const = 0;

  // What admit() is going to tell the node. A route with logins of its own changes it first.
  [[nodiscard]] virtual broker::HttpCaller& caller() = 0;
  // Logs the caller in, checks Host and Origin, and asks the ACLs for each right. Each route under
  // /v1 begins with it. It may be called again, for further rights.
  [[nodiscard]] virtual rt::Task<Refusable<broker::Principal>> admit(
      std::vector<broker::HttpRight> rights) = 0;
  // Counts the request for its caller, and refuses one who has its share. admit() does so by
  // itself.
  [[nodiscard]] virtual Refusable<void> count_for(const broker::Principal& principal) = 0;
  // After admit(): a Kafka client that is the caller's alone until the handler returns. It reaches
  // every broker as the caller's principal and address, so ACLs and quotas apply. The handler
  // closes the producers and consumers that it makes of it, but not the Cluster, which is used
  // again.
  [[nodiscard]] Refusable<client::Cluster*> kafka(std::string_view client_id = "moldau-http");
  // The same, for a route that keeps something with the client.
  [[nodiscard]] virtual Refusable<PooledClient*> pooled_client(std::string_view client_id) = 0;

  // Reads the whole body, and unpacks gzip. Once. It refuses more than `bytes_max` or
  // moldau.http.body.bytes (413), and a body for which the node has no memory now (429).
  [[nodiscard]] virtual rt::Task<Refusable<std::string>> read_body(
      std::size_t bytes_max = ~std::size_t{0}) = 0;
  // Counts what the handler makes of the body as it counts the body, until the handler returns.
  [[nodiscard]] virtual Refusable<void> take_memory(std::size_t bytes) = 0;

  // Sends the head and body of `first`, and leaves the response open for write(). It ends when the
  // handler returns, whose result is then ignored. Refuses beyond kStreamsMax.
  [[nodiscard]] virtual rt::Task<Refusable<void>> begin_stream(Response first) = 0;
  // False when the peer has left or takes nothing for kRequestTimeMax. One call at a time.
  [[nodiscard]] virtual rt::Task<bool> write(std::string text) = 0;

 protected:
  ~Exchange() = default;
};

// Serves a route. Not a std::function itself, which cannot return a Task.
class Handler {
 public:
  // A function, or a lambda that is marked [[clang::coro_wrapper]].
  template <class Function>
    requires std::is_invocable_v<const Function&, Exchange*>
  Handler(Function serve)
      : start_(
            [serve = std::move(serve)](Exchange* exchange) { return Started{serve(exchange)}; }) {}
  // A method of `owner`, which is a pointer or a shared one.
  template <class Owner, class Class>
  Handler(Owner owner, rt::Task<Outcome> (Class::*serve)(Exchange*))
      : start_([owner = std::move(owner), serve](Exchange* exchange) {
          return Started{((*owner).*serve)(exchange)};
        }) {}

  rt::Task<Outcome> operator()(Exchange* exchange) const {
    Started started = start_(exchange);
    co_return co_await std::move(started.task);
  }

 private:
  struct Started {
    rt::Task<Outcome> task;
  };
  std::function<Started(Exchange*)> start_;
};

struct Route {
  std::string method;  // GET serves HEAD too
  // "/v1/topics/{topic}/keys/{key}". A last segment {name...} takes the rest of the path, so
  // "/{path...}" takes all. Routes without such a segment are tried first, in the order of adding.
  std::string path;
  Handler handler;
};

}  // namespace moldau::console
