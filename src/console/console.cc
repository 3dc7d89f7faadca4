#include "console/console.h"

#include <array>
#include <chrono>

#include "console/http.h"
#include "console/metrics.h"
#include "rt/sleep.h"
#include "rt/timed_event.h"
#include "rt/work.h"

namespace moldau::console {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kAcceptRetryDelay = 100ms;
constexpr std::string_view kPlain = "text/plain; charset=utf-8";
constexpr std::string_view kNoSniffing = "\r\nX-Content-Type-Options: nosniff";
constexpr std::string_view kMetrics = "text/plain; version=0.0.4; charset=utf-8";

// Closes the connection when the time is over, or when the token stops the wait: whoever waits for
// its peer then goes on.
rt::Task<> close_late(rt::TimedEvent& done, rt::Connection& connection, rt::StopToken token) {
  co_await done.wait(token);
  if (!done.happened()) connection.close();
}

broker::HttpCaller caller_of(const HttpRequest& request, rt::Connection& connection,
                             const rt::Listener& listener) {
  const rt::TlsPeer* tls = connection.tls();
  return {.peer = connection.peer(),
          .listener_host = listener.local().host,
          .tls = tls != nullptr,
          .certificate_name = tls == nullptr ? "" : tls->principal,
          .route = request.method + " " + std::string(target_path(request.target)),
          .authorization = request.authorization,
          .host = request.host,
          .origin = request.origin};
}

// Without TLS a browser must not ask its user for a password.
std::string refusal_response(const broker::HttpRefusal& refusal, bool tls) {
  std::string challenges;
  if (refusal.status == 401) {
    if (tls) challenges = "\r\nWWW-Authenticate: Basic realm=\"Moldau\", charset=\"UTF-8\"";
    challenges += "\r\nWWW-Authenticate: Bearer realm=\"Moldau\"";
  }
  return http_response(refusal.status, kPlain, refusal.text + "\n", challenges);
}

}  // namespace

rt::Task<std::expected<void, std::string>> Console::start() {
  auto listener = co_await loop_->net().listen(options_.endpoint);
  if (!listener) {
    co_return std::unexpected("cannot serve HTTP on " + options_.endpoint.to_string() + ": " +
                              listener.error().to_string() +
                              "; set moldau.http.listener to another address, or empty for none");
  }
  listener_ = std::move(*listener);
  LOG_INFO(loop_->log(), "console", "metrics on {scheme}://{address}/metrics",
           options_.tls == nullptr ? "http" : "https", listener_->local().to_string());
  scope_.spawn(accept_loop());
  co_return {};
}

rt::Task<> Console::stop() {
  if (listener_ != nullptr) listener_->close();
  co_await scope_.stop_and_join();
}

rt::Task<> Console::accept_loop() {
  while (!scope_.stop_requested()) {
    auto connection = co_await listener_->accept(scope_.token());
    if (!connection) {
      co_await rt::sleep_for(*loop_, kAcceptRetryDelay, scope_.token());
      continue;
    }
    if (scope_.size() > kConnectionsMax) {
      if (silent_.empty()) continue;  // Closed by its destructor.
      // Its task ends on a later turn.
      rt::Connection* oldest = silent_.front();
      silent_.pop_front();
      oldest->close();
    }
    scope_.spawn(serve(std::move(*connection)));
  }
}

// Null when it fails. Meanwhile the connection counts as silent, and may have to give way.
rt::Task<rt::ConnectionPtr> Console::shake_hands(rt::ConnectionPtr connection) {
  rt::Connection* wire = connection.get();
  const std::string peer = wire->peer().to_string();
  silent_.push_back(wire);
  auto secured =
      co_await loop_->net().start_tls(std::move(connection), options_.tls,
                                      {.host = {}, .timeout = kRequestTimeMax}, scope_.token());
  silent_.remove(wire);
  if (secured) {
    rt::TlsPeer* tls = (*secured)->tls();
    if (options_.name_of != nullptr) tls->principal = options_.name_of(tls->subject);
    co_return std::move(*secured);
  }
  const rt::TlsError::Kind kind = secured.error().kind;
  const bool told = told_of_tls_ != base::kNever && loop_->now() - told_of_tls_ < 30s;
  if (!told && kind != rt::TlsError::Kind::kSilent && kind != rt::TlsError::Kind::kStopped) {
    told_of_tls_ = loop_->now();
    LOG_WARN(loop_->log(), "console",
             "closing the connection from {peer} on the HTTP listener, which uses TLS: {error}",
             peer, secured.error().message);
  }
  co_return nullptr;
}

rt::Task<> Console::serve(rt::ConnectionPtr connection) {
  if (options_.tls != nullptr) {
    connection = co_await shake_hands(std::move(connection));
    if (connection == nullptr) co_return;
  }
  rt::TimedEvent done(*loop_, loop_->now() + kRequestTimeMax);
  rt::Scope closer(*loop_);
  closer.spawn(close_late(done, *connection, scope_.token()));
  co_await exchange(*connection);
  done.set();
  co_await closer.join();
}

rt::Task<> Console::exchange(rt::Connection& connection) {
  std::string head;
  HttpRequest request;
  HttpParse state = HttpParse::kNeedMore;
  silent_.push_back(&connection);
  bool gone = false;
  while (state == HttpParse::kNeedMore && head.size() < kRequestBytesMax) {
    std::array<std::byte, 1024> piece;
    const auto count = co_await connection.receive(piece);
    gone = !count;
    if (gone) break;
    head += base::as_text(base::Bytes(piece).first(*count));
    state = parse_request(head, request);
  }
  silent_.remove(&connection);
  if (gone) co_return;
  std::string response;
  if (state != HttpParse::kDone) {
    response = http_response(400, kPlain, "This is not a request that can be read here.\n");
  } else if (request.method != "GET" && request.method != "HEAD") {
    response = http_response(405, kPlain, "Only GET and HEAD are served here.\n");
  } else {
    response = co_await respond(request.target, caller_of(request, connection, *listener_));
  }
  if (request.method == "HEAD") response.resize(response.find("\r\n\r\n") + 4);
  // A peer that has gone does not want the answer.
  static_cast<void>(co_await connection.send(base::as_bytes(response)));
}

rt::Task<std::string> Console::respond(std::string target, broker::HttpCaller caller) {
  const std::string_view path = target_path(target);
  if (path == "/healthz") co_return http_response(200, kPlain, "ok\n");
  if (path == "/readyz") co_return co_await readiness();
  const bool tls = caller.tls;
  if (path == "/v1/whoami") {
    const auto admitted = co_await admin_->admit(std::move(caller), broker::HttpRoute::kData, {});
    co_return admitted ? http_response(200, kPlain, admitted->to_string() + "\n", kNoSniffing)
                       : refusal_response(admitted.error(), tls);
  }
  if (path == "/metrics") {
    const auto admitted = co_await admin_->admit(std::move(caller), broker::HttpRoute::kMetrics,
                                                 std::vector<broker::HttpRight>(1));
    if (!admitted) co_return refusal_response(admitted.error(), tls);
    co_return co_await metrics(
        std::string(query_value(target, "names").value_or(options_.metric_names)));
  }
  co_return http_response(404, kPlain, "Here are /metrics, /healthz, /readyz and /v1/whoami.\n");
}

rt::Task<std::string> Console::metrics(std::string names) {
  NodeMetrics metrics{.node = co_await admin_->snapshot(),
                      .topics = co_await admin_->topics(),
                      .groups = co_await admin_->group_lags(),
                      .health = co_await admin_->health(),
                      .load = {},
                      .process = std::nullopt};
  metrics.load = recent_.look(metrics.node, loop_->now());
  // A node with many partitions has many MB to tell: writing them would hold the loop up.
  co_return co_await rt::run_work(
      *loop_, [names = std::move(names), admin = admin_, process = options_.process,
               metrics = std::move(metrics)]() mutable {
        if (process != nullptr) metrics.process = process();
        const auto text = metrics_text(names, *admin, metrics);
        return text ? http_response(200, kMetrics, *text)
                    : http_response(400, kPlain, "names is one of: moldau, kafka, both\n");
      });
}

rt::Task<std::string> Console::readiness() {
  if (!admin_->ready()) {
    co_return http_response(503, kPlain,
                            "not ready: the node is " + std::string(admin_->stage()) + "\n");
  }
  // Partitions are served as each becomes ready.
  const broker::NodeSnapshot node = co_await admin_->snapshot();
  std::size_t recovered = 0;
  std::size_t all = 0;
  std::size_t waiting = 0;
  for (const auto& shard : node.shards) {
    waiting += shard.partitions_waiting;
    recovered += shard.partitions_recovered;
    all += shard.partitions_to_recover;
  }
  std::string text = "ready";
  if (recovered < all) {
    text += "; recovering " + std::to_string(recovered) + "/" + std::to_string(all) + " partitions";
  }
  if (waiting > 0) {
    text +=
        "; " + std::to_string(waiting) +
        " partitions are not served until there is space, or more files may be open: see the log";
  }
  for (const storage::DirectorySpace& space : node.directories) {
    if (!space.offline.empty()) text += "; " + space.offline;
    if (!space.full || !space.offline.empty()) continue;
    text += "; " + space.path + " has only " + std::to_string(space.free_bytes) +
            " bytes left: records are refused until " + std::to_string(space.enough_bytes) +
            " are free";
  }
  // These leave the status alone: one failed broker must not empty a load balancer.
  const broker::Health health = co_await admin_->health();
  for (const broker::HealthKindInfo& info : broker::kHealthKinds) {
    const bool named_above = info.kind == broker::HealthKind::kDirectoryOffline ||
                             info.kind == broker::HealthKind::kDiskFull;
    if (!named_above && health.of(info.kind).count > 0) text += "; " + health.sentence(info.kind);
  }
  co_return http_response(200, kPlain, text + "\n");
}

}  // namespace moldau::console
