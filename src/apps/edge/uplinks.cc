// Dials an edge's tunnels, and keeps them open.
#include "edge/uplinks.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/backoff.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trace.h"
#include "client/login.h"
#include "client/tls_keys.h"
#include "config/value.h"
#include "rt/sleep.h"
#include "security/sasl_login.h"
#include "tunnel/dial.h"
#include "wire/api_versions_request.h"

namespace moldau::edge {
namespace {

// The first in which features are complete, and the last without a node id.
constexpr std::int16_t kAskedVersionsAt = 4;
constexpr const char* kUplinkHolder = "edge";

rt::Task<std::optional<wire::ApiVersionsResponse>> ask_versions(tunnel::Tunnel* tunnel) {
  tunnel::Opening opening;
  opening.principal_type = "Edge";
  const tunnel::StreamPtr stream = tunnel->open(opening);
  wire::ApiVersionsRequest request;
  request.client_software_name = "moldau-edge";
  request.client_software_version = "1";
  const auto sized =
      wire::request_frame(request, kAskedVersionsAt, base::CorrelationId(0), "moldau-edge");
  if (!sized) co_return std::nullopt;
  stream->send_frame(base::ByteChain(sized->flatten().slice(sizeof(std::int32_t))));
  const auto frame = co_await stream->next_frame();
  if (!frame || frame->size() < sizeof(std::int32_t)) co_return std::nullopt;
  auto response = wire::decoded<wire::ApiVersionsResponse>(frame->slice(sizeof(std::int32_t)),
                                                           kAskedVersionsAt);
  if (!response || response->error_code != wire::ErrorCode::kNone) co_return std::nullopt;
  response->throttle_time_ms = {};
  co_return std::move(*response);
}

}  // namespace

Uplinks::Uplinks(rt::Loop& loop, const UplinkSettings& settings)
    : loop_(&loop), settings_(&settings), cluster_id_(settings.cluster_id), scope_(loop) {}

rt::Task<std::expected<client::ChannelSecurity, std::string>> Uplinks::load_security() {
  const auto value = [keys = &settings_->client](std::string_view key) {
    return keys->get(key).transform([](auto text) { return std::string(base::trim(text)); });
  };
  const auto named = [&value](std::string_view key) {
    return value(key).transform([key](std::string text) {
      return client::TlsKey{.name = "cluster." + std::string(key), .value = std::move(text)};
    });
  };
  const std::string protocol = value("security.protocol").value_or("PLAINTEXT");
  const bool tls = protocol == "SSL" || protocol == "SASL_SSL";
  const bool sasl = protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL";
  if (!tls && !sasl && protocol != "PLAINTEXT") {
    co_return std::unexpected("cluster.security.protocol is " + protocol +
                              "; it has to be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  }
  client::ChannelSecurity security;
  if (tls) {
    rt::TlsSettings stores = CO_TRY(client::tls_settings_of(named, rt::TlsRole::kClient));
    security.stores = std::make_shared<client::HeldTls>(
        client::hold_tls(kUplinkHolder, std::move(stores), kRedialPauseMax));
    security.tls = CO_TRY(co_await client::current_tls(loop_, *security.stores, scope_.token()));
  }
  if (sasl) {
    auto login = security::sasl_login_of(value);
    if (!login) co_return std::unexpected("behind the prefix \"cluster.\": " + login.error());
    security.sasl = std::make_shared<client::Login>(std::move(*login), kUplinkHolder);
  }
  co_return security;
}

rt::Task<std::expected<void, std::string>> Uplinks::start(broker::EdgeUsers users) {
  users_ = std::move(users);
  started_ = loop_->now();
  security_ = CO_TRY(co_await load_security());
  if (security_.tls == nullptr) {
    LOG_WARN(loop_->log(), "edge",
             "the links to the cluster have no TLS: who can reach them can speak for any user; set "
             "{key} to SSL or SASL_SSL",
             "cluster.security.protocol");
  }
  for (std::size_t i = 0; i < settings_->tunnels; ++i) scope_.spawn(&Uplinks::keep, this, i);
  co_return {};
}

rt::Task<> Uplinks::stop() {
  scope_.stop();
  for (tunnel::Tunnel& tunnel : tunnels_) tunnel.end("the edge stops");
  co_await scope_.join();
}

std::size_t Uplinks::open_tunnels() const {
  return static_cast<std::size_t>(std::ranges::count(tunnels_, false, &tunnel::Tunnel::ended));
}

std::size_t Uplinks::cached_bytes() const {
  std::size_t bytes = 0;
  for (const tunnel::Tunnel& tunnel : tunnels_) bytes += tunnel.ring_bytes();
  return bytes;
}

void Uplinks::put_last(const tunnel::Tunnel* tunnel) {
  const auto place =
      std::ranges::find(tunnels_, tunnel, [](const tunnel::Tunnel& each) { return &each; });
  if (place != tunnels_.end()) tunnels_.splice(tunnels_.end(), tunnels_, place);
}

tunnel::Tunnel* Uplinks::choose() {
  tunnel::Tunnel* emptiest = nullptr;
  for (tunnel::Tunnel& tunnel : tunnels_) {
    if (tunnel.ended()) continue;
    if (tunnel.streams() < settings_->tunnel_clients) return &tunnel;
    if (emptiest == nullptr || tunnel.streams() < emptiest->streams()) emptiest = &tunnel;
  }
  return emptiest;
}

rt::Task<> Uplinks::keep(std::size_t server) {
  base::Backoff backoff(kRedialPauseMin, kRedialPauseMax);
  std::map<std::string, std::string> told;  // by server
  for (; !scope_.stop_requested(); ++server) {
    const rt::Endpoint endpoint = settings_->servers[server % settings_->servers.size()];
    const base::Instant began = loop_->now();
    const std::string why = co_await run_tunnel(endpoint);
    if (scope_.stop_requested()) break;
    ++failures_;
    const bool lasted = loop_->now() - began > kRedialPauseMax;
    const std::string name = endpoint.to_string();
    trouble_ = name + ": " + why;
    if (std::exchange(told[name], why) != why || lasted) {
      LOG_WARN(loop_->log(), "edge", "no link to {server}: {why}", name, why);
    }
    if (lasted) backoff.reset();
    co_await rt::sleep_for(*loop_, backoff.next(), scope_.token());
  }
}

rt::Task<std::string> Uplinks::run_tunnel(rt::Endpoint server) {
  users_.uptime = std::chrono::duration_cast<base::Milliseconds64>(loop_->now() - started_);
  const tunnel::Hello hello{.role = tunnel::Role::kEdge,
                            .cluster_id = cluster_id_,
                            .window_bytes = kUplinkWindowBytes,
                            .ring_bytes = settings_->cache_bytes,
                            .users = broker::edge_users_bytes(users_)};
  broker::PeerDialer dialer(*loop_, {broker::PeerPurpose::kRelay, {.security = security_}});
  auto dialled = co_await tunnel::dial(&dialer, {.endpoint = server}, hello, scope_.token());
  if (!dialled || scope_.stop_requested()) co_return dialled ? "" : dialled.error();
  if (cluster_id_.empty()) cluster_id_ = dialled->welcome.cluster_id;
  if (cluster_id_ != dialled->welcome.cluster_id) {
    co_return "it belongs to another cluster than this edge's other links";
  }
  if (!ready()) versions_ = std::move(dialled->versions);
  LOG_INFO(loop_->log(), "edge", "the link to broker {broker} at {server} is open",
           dialled->welcome.node.value(), server.to_string());
  take_session_limits(dialled->welcome);
  const auto tunnel = tunnels_.emplace(tunnels_.end(), *loop_, hello, stats_);
  if (prepare_ != nullptr) prepare_(*tunnel);
  rt::Scope asking(*loop_);
  asking.spawn(follow_versions(&*tunnel, asking.token()));
  asking.spawn(follow_logins(&*tunnel));
  co_await tunnel->run(dialled->connection.get());
  co_await asking.stop_and_join();
  std::string why = tunnel->failure();
  tunnels_.erase(tunnel);
  co_return why;
}

void Uplinks::take_session_limits(const tunnel::Welcome& welcome) {
  limits_of_brokers_[welcome.node] = welcome.session_limits;
  session_limits_.clear();
  for (const auto& [id, limits] : limits_of_brokers_) broker::tighten(session_limits_, limits);
}

rt::Task<> Uplinks::follow_logins(tunnel::Tunnel* tunnel) {
  tunnel::Opening opening;
  opening.principal_type = "Edge";
  opening.purpose = tunnel::Purpose::kLoginNews;
  const tunnel::StreamPtr stream = tunnel->open(opening);
  telling_.insert(tunnel);
  while (const auto frame = co_await stream->next_frame()) {
    ++logins_version_;
    if (const auto welcome = tunnel::welcome_of(*frame)) take_session_limits(*welcome);
  }
  telling_.erase(tunnel);
  ++logins_version_;
}

rt::Task<> Uplinks::follow_versions(tunnel::Tunnel* tunnel, rt::StopToken token) {
  do {
    if (tunnel != &tunnels_.front()) continue;
    if (auto versions = co_await ask_versions(tunnel)) versions_ = std::move(*versions);
  } while (co_await rt::sleep_for(*loop_, kVersionsInterval, token));
}

}  // namespace moldau::edge
