// HttpServer listens, and gives each request to its route. It keeps the limits that make sure that
// no peer starves the node or the health checks, or delays a stop. Loop 0.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/pool_reserve.h"
#include "http/client_pool.h"
#include "http/route.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/turns.h"

namespace moldau::console {

// Of the head. It holds a bearer token that lists thousands of groups.
inline constexpr std::size_t kRequestBytesMax = std::size_t{128} << 10;
// A head without a large token has no more.
inline constexpr std::size_t kShortHeadBytes = 8192;
inline constexpr std::size_t kConnectionsMax = 64;
inline constexpr std::size_t kStreamsMax = 64;
// Of each vital route. /metrics needs no login, and a response holds many MB until it is read.
inline constexpr std::size_t kVitalRequestsMax = 64;
// For a handshake, for the head of a request, and for each 64 KiB of a body or a response.
inline constexpr base::Duration kRequestTimeMax = std::chrono::seconds(5);
// A full server leaves a connection so long to send its request, before a new one takes its place.
inline constexpr base::Duration kRequestGraceTime = std::chrono::seconds(1);
// Between two requests. Above the 60 and 90 s of most clients, which so close first.
inline constexpr base::Duration kKeepAliveMax = std::chrono::seconds(120);
// A connection's login holds for so long: checking a password takes milliseconds.
inline constexpr base::Duration kLoginKept = std::chrono::seconds(10);
// A stop waits so long for the requests that change something.
inline constexpr base::Duration kStopPatience = std::chrono::seconds(3);

struct HttpMemory {
  std::size_t queued_bytes = 0;
  std::size_t response_bytes = 0;
  base::PoolReserve queued_reserve;
  base::PoolReserve response_reserve;
};

struct HttpLimits {
  std::size_t connections_max = kConnectionsMax;
  std::size_t body_bytes_max = std::size_t{16} << 20;
  std::size_t queued_bytes_max = std::size_t{64} << 20;
  // A container lowers these.
  std::size_t idle_clients_max = kIdleClientsMax;
  std::size_t request_bytes_max = SIZE_MAX;   // what one request may take, also alone
  std::size_t response_bytes_max = SIZE_MAX;  // of all large responses to GET that are being sent
  // What is taken of the limits on bytes. Servers with copies of one HttpLimits share it.
  std::shared_ptr<HttpMemory> taken = std::make_shared<HttpMemory>();
};

struct HttpServerOptions {
  rt::Endpoint endpoint;
  std::shared_ptr<broker::ListenerTls> tls = nullptr;
  HttpLimits limits = {};
  std::string_view setting = "moldau.http.listener";  // that names the endpoint
  // Has the last word on each response that is no stream, also on the server's own refusals.
  void (*reword)(const HttpRequest&, Response&) = nullptr;
};

class HttpConnection;

class HttpServer {
 public:
  HttpServer(broker::Admin& admin, rt::Loop& loop, HttpServerOptions options);
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  ~HttpServer();

  // Before start(). Routes that are not `vital` together get three quarters of the connections.
  void add(Route route, bool vital);
  // Listens; the error is a sentence for the operator.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> start();
  [[nodiscard]] rt::Task<> stop();
  [[nodiscard]] const rt::Endpoint& local() const { return listener_->local(); }

 private:
  friend class HttpConnection;
  struct Entry {
    Route route;
    bool vital = false;
    mutable std::size_t under_way = 0;
  };
  struct Waiting {
    rt::Connection* connection = nullptr;
    base::Instant since;
    bool served = false;  // it has had a request
  };
  struct Match {
    const Entry* entry = nullptr;
    std::vector<HttpHeader> parameters;
  };

  [[nodiscard]] Refusable<Match> find_route(const HttpRequest& request) const;
  // While a connection is on this list, it may have to give way to a new one.
  [[nodiscard]] std::uint64_t begin_waiting(rt::Connection& connection, bool served = false);
  // For one more connection. False when there is none.
  rt::Task<bool> make_room();
  [[nodiscard]] std::size_t busy_max() const { return options_.limits.connections_max / 4 * 3; }
  rt::Task<> accept_loop();
  rt::Task<> serve(rt::ConnectionPtr connection);
  rt::Task<rt::ConnectionPtr> secure(rt::ConnectionPtr connection);
  rt::Task<rt::ConnectionPtr> shake_hands(rt::ConnectionPtr connection);

  broker::Admin* admin_;
  rt::Loop* loop_;
  HttpServerOptions options_;
  std::vector<Entry> routes_;
  ClientPool clients_;
  std::unique_ptr<rt::Listener> listener_;
  std::map<std::uint64_t, Waiting> waiting_;  // the oldest first
  std::uint64_t tickets_ = 0;
  // New connections have had to wait, so no connection is kept after its response.
  base::Instant crowded_until_;
  base::Instant flooded_until_;
  std::list<HttpConnection*> connections_;
  std::size_t busy_ = 0;      // requests of routes that are not vital
  std::size_t admitted_ = 0;  // of those, with a principal
  base::PoolReserve admitted_reserve_;
  std::size_t streams_ = 0;
  base::PoolReserve stream_reserve_;
  HttpMemory* memory_ = options_.limits.taken.get();
  rt::Turns unpacking_;  // a body is counted only once it is unpacked, so one at a time
  base::Instant told_of_tls_ = base::kNever;
  rt::Scope scope_;  // last: its frames use the members above
};

// A line of text, after which the connection ends.
[[nodiscard]] Response last_words(int status, const std::string& line);
// With the challenges that a status of 401 needs.
[[nodiscard]] Response with_challenges(Response response, const broker::HttpRefusal& why, bool tls);

}  // namespace moldau::console
