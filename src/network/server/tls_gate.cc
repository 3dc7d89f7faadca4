#include "server/tls_gate.h"

#include <utility>

#include "server/listener_tls.h"
#include "server/processor.h"

namespace moldau::broker {

TlsGate::TlsGate(Processor& processor, const ListenerInfo& listener)
    : processor_(&processor), listener_(&listener), ended_(processor.loop()) {}

// Inlined, its frame would be a part of the frame of every connection.
[[gnu::noinline]] rt::Task<rt::ConnectionPtr> TlsGate::pass(rt::ConnectionPtr connection,
                                                            rt::StopToken token) {
  using Kind = rt::TlsError::Kind;
  if (closed_) co_return nullptr;
  ListenerTls* tls = listener_->tls.get();
  RequestContext context;
  context.listener = listener_;
  context.peer = connection->peer();
  if (tls->shut) {
    refuse(context, "its stored trust store or ssl.client.auth cannot be used; set or unset that",
           false);
    co_return nullptr;
  }
  const auto place = under_way_.emplace(under_way_.end());
  place->began = processor_->loop().now();
  const rt::OnStop on_stop(token, [place] { place->stop.request_stop(); });
  auto secured = co_await processor_->loop().net().start_tls(
      std::move(connection), tls->context, {.host = {}, .timeout = kHandshakeTimeMax},
      rt::StopToken(place->stop));
  under_way_.erase(place);
  ended_.notify_one();
  if (!secured) {
    // Load balancers and controllers connect without a word, to see that the port is open. Nodes
    // that start together give up on a controller listener that does not serve yet.
    const Kind kind = secured.error().kind;
    const bool impatient = kind == Kind::kBroken && listener_->kind == ListenerKind::kController;
    if (kind != Kind::kSilent && kind != Kind::kStopped && !impatient) {
      refuse(context, secured.error().message, kind == Kind::kRejected);
    }
    co_return nullptr;
  }
  rt::TlsPeer* peer = (*secured)->tls();
  // With SASL the login names the principal.
  if (listener_->protocol == config::SecurityProtocol::kSsl && peer->subject) {
    tls->name(*peer);
    context.principal.name = peer->nameless.empty() ? peer->principal : *peer->subject;
    if (!peer->nameless.empty()) {
      refuse(context, peer->nameless, true);
      co_return nullptr;
    }
    processor_->audit().login(context, "SSL", "");
  }
  tls->handshakes.fetch_add(1, std::memory_order_relaxed);
  co_return std::move(*secured);
}

void TlsGate::refuse(const RequestContext& context, std::string_view why, bool is_login) {
  listener_->tls->failed_handshakes.fetch_add(1, std::memory_order_relaxed);
  if (is_login) ++processor_->listener_stats()[listener_->name].failed_logins;
  processor_->peer_log().write(base::LogLevel::kWarn,
                               "closing the connection from {} on listener {}, which uses TLS: {}",
                               {context.peer.to_string(), listener_->name, why});
  if (is_login) processor_->audit().login(context, "SSL", why);
}

rt::Task<> TlsGate::wait_for_room(rt::StopToken token) {
  while (is_full() && !token.stop_requested()) co_await ended_.wait(token);
}

void TlsGate::end_slow_handshakes(base::Instant now) {
  if (!is_full()) return;
  for (Handshake& handshake : under_way_) {
    if (now - handshake.began < kCrowdedHandshakeTimeMax) break;
    handshake.stop.request_stop();
  }
}

void TlsGate::close() {
  closed_ = true;
  for (Handshake& handshake : under_way_) handshake.stop.request_stop();
}

}  // namespace moldau::broker
