// Accepts connections, shakes hands, and finds routes.
#include "http/http_server.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "http/internal/http_connection.h"
#include "rt/rewound_connection.h"
#include "rt/sleep.h"

namespace moldau::console {
namespace {

constexpr base::Duration kAcceptRetryDelay = std::chrono::milliseconds(100);
constexpr base::Duration kRoomLook = std::chrono::milliseconds(2);
constexpr base::Duration kStopLook = std::chrono::milliseconds(5);
constexpr base::Duration kTlsWarningPause = std::chrono::seconds(30);

rt::Task<> close_when_silent(rt::Loop* loop, rt::Connection* connection, rt::StopToken token) {
  if (co_await rt::sleep_for(*loop, kRequestTimeMax, token)) connection->close();
}

}  // namespace

HttpServer::HttpServer(broker::Admin& admin, rt::Loop& loop, HttpServerOptions options)
    : admin_(&admin),
      loop_(&loop),
      options_(std::move(options)),
      clients_(admin, loop, options_.limits.idle_clients_max),
      unpacking_(loop),
      scope_(loop) {}

HttpServer::~HttpServer() = default;

void HttpServer::add(Route route, bool vital) {
  ASSERT(listener_ == nullptr);
  routes_.push_back({.route = std::move(route), .vital = vital});
}

Refusable<HttpServer::Match> HttpServer::find_route(const HttpRequest& request) const {
  const std::string_view path = target_path(request.target);
  const std::string method = request.method == "HEAD" ? "GET" : request.method;
  for (const bool takes_rest : {false, true}) {
    std::string allowed;
    for (const Entry& entry : routes_) {
      if (entry.route.path.ends_with("...}") != takes_rest) continue;
      auto parameters = match_path(entry.route.path, path);
      if (!parameters) continue;
      if (entry.route.method == method) return Match{&entry, std::move(*parameters)};
      if (allowed.contains(entry.route.method)) continue;
      base::append_listed(allowed, entry.route.method);
      if (entry.route.method == "GET") allowed += ", HEAD";
    }
    if (allowed.empty()) continue;
    Response response = last_words(405, "This path takes only " + allowed + ".");
    response.headers.push_back({"Allow", allowed});
    return std::unexpected(std::move(response));
  }
  return std::unexpected(
      last_words(404, "Here are /metrics, /healthz, /readyz and the routes under /v1."));
}

rt::Task<std::expected<void, std::string>> HttpServer::start() {
  auto listener = co_await loop_->net().listen(options_.endpoint);
  if (!listener) {
    co_return std::unexpected("cannot serve HTTP on " + options_.endpoint.to_string() + ": " +
                              listener.error().to_string() + "; set " +
                              std::string(options_.setting) +
                              " to another address, or empty for none");
  }
  listener_ = std::move(*listener);
  scope_.spawn(accept_loop());
  co_return {};
}

rt::Task<> HttpServer::stop() {
  if (listener_ != nullptr) listener_->close();
  scope_.stop();
  for (HttpConnection* connection : connections_) connection->begin_stop();
  const base::Instant deadline = loop_->now() + kStopPatience;
  while (busy_ > 0 && loop_->now() < deadline) co_await rt::sleep_for(*loop_, kStopLook);
  for (HttpConnection* connection : connections_) connection->close();
  co_await clients_.stop();
  co_await scope_.join();
}

std::uint64_t HttpServer::begin_waiting(rt::Connection& connection, bool served) {
  waiting_.emplace(++tickets_, Waiting{&connection, loop_->now(), served});
  return tickets_;
}

// In a burst the requests of the waiting connections are on their way, so further connections stay
// in the listener's queue. Silent connections could hold a health check up in that queue. So once
// one has used up its time, nobody gets any until that flood is over.
rt::Task<bool> HttpServer::make_room() {
  const base::Instant arrived = loop_->now();
  while (scope_.size() > options_.limits.connections_max) {
    const Waiting oldest = waiting_.empty() ? Waiting{.since = arrived} : waiting_.begin()->second;
    const base::Instant now = loop_->now();
    // The connections that were just accepted begin to wait only on the loop's next turn.
    const bool hurries = now < flooded_until_ && (!waiting_.empty() || now - arrived >= kRoomLook);
    if (hurries || now - std::min(oldest.since, arrived) >= kRequestGraceTime) {
      if (!oldest.served) flooded_until_ = now + kRequestGraceTime;
      if (oldest.connection == nullptr) co_return false;
      waiting_.erase(waiting_.begin());
      oldest.connection->close();  // Its task ends on a later turn.
      break;
    }
    crowded_until_ = now + kRequestGraceTime;
    if (!co_await rt::sleep_for(*loop_, kRoomLook, scope_.token())) co_return false;
  }
  co_return true;
}

rt::Task<> HttpServer::accept_loop() {
  while (!scope_.stop_requested()) {
    auto connection = co_await listener_->accept(scope_.token());
    if (!connection) {
      co_await rt::sleep_for(*loop_, kAcceptRetryDelay, scope_.token());
      continue;
    }
    if (co_await make_room()) scope_.spawn(serve(std::move(*connection)));
  }
}

// Null when it fails. A peer who speaks plain HTTP stays without TLS, and is told where to go.
rt::Task<rt::ConnectionPtr> HttpServer::secure(rt::ConnectionPtr connection) {
  std::array<std::byte, 1> first{};
  const std::uint64_t ticket = begin_waiting(*connection);
  rt::Scope timer(*loop_);
  timer.spawn(close_when_silent(loop_, connection.get(), timer.token()));
  bool heard = false;
  if (!scope_.stop_requested()) {
    const rt::CloseOnStop guard(*connection, scope_.token());
    heard = (co_await connection->receive(first)).has_value();
  }
  co_await timer.stop_and_join();
  waiting_.erase(ticket);
  if (!heard) co_return nullptr;
  const rt::Endpoint peer = connection->peer();
  connection = std::make_unique<rt::RewoundConnection>(std::move(connection), peer, first);
  const char letter = static_cast<char>(first[0]);
  if (letter >= 'A' && letter <= 'Z') co_return connection;
  co_return co_await shake_hands(std::move(connection));
}

// Null when it fails.
rt::Task<rt::ConnectionPtr> HttpServer::shake_hands(rt::ConnectionPtr connection) {
  const broker::LocalClient who{.peer = connection->peer()};
  const std::uint64_t ticket = begin_waiting(*connection);
  auto secured =
      co_await loop_->net().start_tls(std::move(connection), options_.tls->context,
                                      {.host = {}, .timeout = kRequestTimeMax}, scope_.token());
  waiting_.erase(ticket);
  if (secured) {
    options_.tls->name(*(*secured)->tls());
    ++options_.tls->handshakes;
    co_return std::move(*secured);
  }
  const rt::TlsError::Kind kind = secured.error().kind;
  if (kind == rt::TlsError::Kind::kSilent || kind == rt::TlsError::Kind::kStopped)
    co_return nullptr;
  ++options_.tls->failed_handshakes;
  if (kind == rt::TlsError::Kind::kRejected) {
    admin_->audit_tls_login(*loop_, "HTTP", who, secured.error().message);
  }
  const bool told = told_of_tls_ != base::kNever && loop_->now() - told_of_tls_ < kTlsWarningPause;
  if (!told) {
    told_of_tls_ = loop_->now();
    LOG_WARN(loop_->log(), "console",
             "closing the connection from {peer} on the HTTP listener, which uses TLS: {error}",
             who.peer.to_string(), secured.error().message);
  }
  co_return nullptr;
}

rt::Task<> HttpServer::serve(rt::ConnectionPtr connection) {
  if (options_.tls != nullptr && options_.tls->shut) co_return;
  const bool early =
      options_.tls != nullptr && options_.tls->start == broker::ListenerTls::Start::kProvisional;
  if (options_.tls != nullptr) connection = co_await secure(std::move(connection));
  if (connection == nullptr || scope_.stop_requested()) co_return;
  HttpConnection served(*this, std::move(connection), early);
  const auto place = connections_.insert(connections_.end(), &served);
  co_await served.run();
  connections_.erase(place);
}

}  // namespace moldau::console
