#include "node/node_security.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/credentials.h"
#include "client/tls_keys.h"
#include "config/tls_settings.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kClosedListenersLook = std::chrono::minutes(1);

// With `key_of`, the key and its certificates are not read but taken from there.
rt::Task<NodeSecurity::Result<rt::TlsSettings>> read_listener_tls(
    rt::Loop* loop, const config::Layers* layers, config::Listener listener, rt::TlsRole role,
    const rt::TlsSettings* key_of = nullptr) {
  const auto lookup = [layers, &listener](std::string_view key) -> std::optional<client::TlsKey> {
    auto found = config::listener_value(*layers, listener, key);
    if (!found) return std::nullopt;
    return client::TlsKey{.name = std::move(found->name), .value = std::move(found->value)};
  };
  rt::TlsSettings settings = CO_TRY(client::tls_settings_of(lookup, role));
  if (key_of != nullptr) {
    settings.identity = key_of->identity;
    settings.key = key_of->key;
    settings.key_password = key_of->key_password;
  }
  co_return co_await rt::read_tls_stores(&loop->disk(), std::move(settings));
}

// Peers know a node by these names, and its rights hang on its subject.
std::optional<std::string> lost_name(const rt::Certificate& before, const rt::Certificate& after,
                                     const config::Layers& layers,
                                     const config::Listener& listener) {
  const auto allows = [&](std::string_view key) {
    const auto found = config::listener_value(layers, listener, key);
    return found &&
           (base::trim(found->value).starts_with('t') || base::trim(found->value).starts_with('T'));
  };
  if (before.subject != after.subject && !allows("ssl.allow.dn.changes")) {
    return "the new certificate is for " + after.subject + " and the old one for " +
           before.subject + "; restart the node to take it, or set ssl.allow.dn.changes=true";
  }
  for (const std::string& name : before.names) {
    if (std::ranges::count(after.names, name) > 0 || allows("ssl.allow.san.changes")) continue;
    return "the new certificate lacks the name " + name +
           "; restart the node to take it, or set ssl.allow.san.changes=true";
  }
  return std::nullopt;
}

// The stored key by which the listener should refuse clients that `taken` lets in; empty for none.
std::string lapsed_key(const config::Layers& layers, const config::Listener& listener,
                       const rt::TlsSettings& taken) {
  const rt::TlsStore trust = taken.trust.value_or(rt::TlsStore());
  const auto stored = [&](std::string_view key) {
    auto found = config::listener_value(layers, listener, key);
    if (found && !layers.dynamic_broker.contains(found->name)) found.reset();
    return found;
  };
  if (const auto auth = stored("ssl.client.auth");
      auth && base::trim(auth->value) == "required" &&
      taken.client_auth != rt::TlsClientAuth::kRequired) {
    return auth->name;
  }
  if (taken.client_auth == rt::TlsClientAuth::kNone) return {};
  if (const auto text = stored("ssl.truststore.certificates")) {
    return trust.content && trust.content->reveal() == base::trim(text->value) ? "" : text->name;
  }
  const auto file = stored("ssl.truststore.location");
  return file && trust.path != base::trim(file->value) ? file->name : "";
}

}  // namespace

// Only rt::keep_credentials() calls it: on loop 0, and while the owner lives.
struct NodeSecurity::Source {
  rt::Task<rt::Leased<rt::TlsContextRef>> operator()(rt::Loop* loop, rt::StopToken) const {
    ASSERT(loop == owner->loop_);
    const auto turn = co_await owner->loading_.lock();
    owner->forget_closed_listeners();
    const auto found = std::ranges::find(owner->uses_, tls.lock(), &Use::tls);
    if (found == owner->uses_.end()) co_return std::unexpected("the listener is closed");
    co_return co_await owner->reload(&*found);
  }

  NodeSecurity* owner;
  std::weak_ptr<ListenerTls> tls;
};

rt::Task<NodeSecurity::Result<void>> NodeSecurity::load() {
  const config::NetworkConfig* network = &config_->network;
  peers_.to_controllers.tls = CO_TRY(
      co_await towards(network->controller_listener_names.front(), network->controller_protocol));
  auto to_brokers =
      co_await towards(network->inter_broker_listener, network->inter_broker_protocol);
  // Kafka's controllers never connect to brokers, so their files need no stores for that.
  if (!to_brokers && !config_->is_broker) {
    to_brokers = peers_.to_controllers.tls;
    if (*to_brokers == nullptr) to_brokers = co_await loop_->net().load_tls({});
  }
  peers_.to_brokers.tls = CO_TRY(std::move(to_brokers));
  co_return {};
}

rt::Task<NodeSecurity::Result<rt::TlsContextRef>> NodeSecurity::towards(
    std::string listener, config::SecurityProtocol protocol) {
  if (!config::has_tls(protocol)) co_return nullptr;
  config::Listener named{.name = std::move(listener), .protocol = protocol, .host = {}, .port = 0};
  const auto tls = CO_TRY(co_await use(std::move(named), rt::TlsRole::kClient));
  co_return tls->context;
}

rt::Task<NodeSecurity::Result<void>> NodeSecurity::secure(ListenerInfo* listener) {
  if (!config::has_tls(listener->protocol)) co_return {};
  config::Listener named{
      .name = listener->name, .protocol = listener->protocol, .host = {}, .port = 0};
  listener->tls = CO_TRY(co_await use(std::move(named), rt::TlsRole::kServer));
  co_return {};
}

rt::Task<NodeSecurity::Result<std::shared_ptr<ListenerTls>>> NodeSecurity::http() {
  if (!config_->network.http_tls) co_return nullptr;
  co_return co_await use(config::http_tls_listener(), rt::TlsRole::kServer);
}

rt::Task<NodeSecurity::Result<std::shared_ptr<ListenerTls>>> NodeSecurity::syslog() {
  if (!config_->intake.syslog_tls()) co_return nullptr;
  co_return co_await use(config::syslog_tls_listener(), rt::TlsRole::kServer);
}

rt::Task<NodeSecurity::Result<std::shared_ptr<ListenerTls>>> NodeSecurity::use(
    config::Listener listener, rt::TlsRole role) {
  const auto turn = co_await loading_.lock();
  const auto refuse = [name = listener.name](const std::string& why) {
    return std::unexpected("listener " + name + ": " + why);
  };
  forget_closed_listeners();
  auto settings = co_await read_listener_tls(loop_, &layers(), listener, role);
  if (!settings) co_return refuse(settings.error());
  auto tls = std::make_shared<ListenerTls>();
  if (!settled_) tls->start = ListenerTls::Start::kProvisional;
  const auto rules = config::listener_value(layers(), listener, "ssl.principal.mapping.rules");
  if (rules && role == rt::TlsRole::kServer) {
    auto parsed = security::PrincipalRules::parse(rules->value);
    if (!parsed) co_return refuse("cannot use " + rules->name + ": " + parsed.error());
    tls->principal_rules = std::move(*parsed);
  }
  auto context = co_await loop_->net().load_tls(*settings);
  if (!context) co_return refuse(context.error());
  tls->context = std::move(*context);
  const rt::TlsFacts facts = tls->context->facts();
  if (role == rt::TlsRole::kClient && config_->is_broker && !facts.distrust.empty()) {
    LOG_WARN(loop_->log(), "network",
             "listener {listener}: a node with this node's trust store would refuse this node's "
             "certificate: {error}",
             listener.name, facts.distrust);
  }
  const base::Duration interval = config_->network.tls_reload_interval;
  const rt::CredentialTerms terms{.holder = "listener " + listener.name,
                                  .kind = std::string(rt::kCertificatesKind),
                                  .pause_min = interval,
                                  .pause_max = interval};
  uses_.push_back({.listener = std::move(listener),
                   .role = role,
                   .tls = tls,
                   .taken = std::move(*settings),
                   .held = interval.count() > 0 ? client::HeldTls(terms, Source{this, tls})
                                                : client::HeldTls(terms, nullptr)});
  uses_.back().held.put(*loop_, lease_of(uses_.back()));
  tell_warnings(uses_.back());
  co_return tls;
}

rt::Lease<rt::TlsContextRef> NodeSecurity::lease_of(const Use& of) const {
  auto lease = client::lease_of(of.tls->context);
  lease.fresh_for = config_->network.tls_reload_interval;
  return lease;
}

void NodeSecurity::forget_closed_listeners() {
  std::erase_if(uses_, [](const Use& each) {
    return each.role == rt::TlsRole::kServer && each.tls.use_count() == 1;
  });
}

void NodeSecurity::follow(const config::Layers& layers) {
  stored_.reset();
  if (!layers.dynamic_broker.empty()) stored_ = layers;
  changed_ = true;
  waiting_.notify_all();
}

rt::Task<NodeSecurity::Result<void>> NodeSecurity::settle() {
  const auto turn = co_await loading_.lock();
  for (Use& each : uses_) {
    if (stored_) each.held.put(*loop_, co_await reload(&each));
    if (stored_ && !each.lapsed.empty()) {
      co_return std::unexpected(
          "listener " + each.listener.name + ": " + each.held.report().failure +
          ". The cluster stores that setting for this node, so the trust store of the node's "
          "file does not count. Put the store there, or run: moldau config unset broker " +
          std::to_string(config_->node_id.value()) + " " + each.lapsed);
    }
    each.tls->start = each.replaced ? ListenerTls::Start::kReplaced : ListenerTls::Start::kKept;
  }
  settled_ = true;
  co_return {};
}

rt::Task<> NodeSecurity::watch(rt::StopToken token) {
  while (!token.stop_requested()) {
    if (!changed_) co_await waiting_.wait(loop_->now() + kClosedListenersLook, token);
    const bool reloads = std::exchange(changed_, false);
    if (uses_.empty() || token.stop_requested()) continue;
    const auto turn = co_await loading_.lock();
    forget_closed_listeners();
    for (Use& each : uses_) {
      if (reloads) each.held.put(*loop_, co_await reload(&each));
    }
  }
}

rt::Task<NodeSecurity::Result<rt::TlsContextRef>> NodeSecurity::successor(
    const Use* of, rt::TlsSettings settings) {
  rt::TlsContextRef context = CO_TRY(co_await loop_->net().load_tls(std::move(settings)));
  const rt::TlsFacts before = of->tls->context->facts();
  const rt::TlsFacts after = context->facts();
  if (before.own.empty()) co_return context;
  if (after.own.empty()) co_return std::unexpected("the new settings name no key store");
  if (auto why = lost_name(before.own.front(), after.own.front(), layers(), of->listener)) {
    co_return std::unexpected(std::move(*why));
  }
  const base::Timestamp now = loop_->wall_now();
  if (!after.own.front().is_valid_at(now) && before.own.front().is_valid_at(now)) {
    co_return std::unexpected("the new certificate has expired, or is not valid yet");
  }
  const config::NetworkConfig& network = config_->network;
  const bool between_nodes = of->listener.name == network.inter_broker_listener ||
                             of->listener.name == network.controller_listener_names.front();
  if (between_nodes && before.distrust.empty() && !after.distrust.empty()) {
    co_return std::unexpected("nodes with this trust store would refuse the certificate (" +
                              after.distrust + "); add its issuer to every trust store first");
  }
  co_return context;
}

rt::Task<NodeSecurity::Result<bool>> NodeSecurity::take_new(Use* of, bool keeps_key) {
  rt::TlsSettings settings = CO_TRY(co_await read_listener_tls(
      loop_, &layers(), of->listener, of->role, keeps_key ? &of->taken : nullptr));
  if (settings == of->taken) co_return false;
  const rt::TlsContextRef context = CO_TRY(co_await successor(of, settings));
  of->tls->context->adopt(*context);
  of->taken = std::move(settings);
  of->replaced = true;
  tell_warnings(*of);
  co_return true;
}

// What was refused is tried again each time: it may have become valid meanwhile.
rt::Task<rt::Leased<rt::TlsContextRef>> NodeSecurity::reload(Use* of) {
  const Result<bool> whole = co_await take_new(of, false);
  // Both roles of a listener have the same stores: one line is enough.
  const bool tells =
      of->role == rt::TlsRole::kServer || std::ranges::none_of(uses_, [of](auto& u) {
        return u.role == rt::TlsRole::kServer && u.listener.name == of->listener.name;
      });
  if (!whole) {
    // An authority that was removed must not stay trusted because of a renewal that went wrong.
    const Result<bool> rest = co_await take_new(of, true);
    const bool lapses = !rest && of->role == rt::TlsRole::kServer;
    of->lapsed = lapses ? lapsed_key(layers(), of->listener, of->taken) : "";
    // Not by a value of the past: the quorum may need this listener to tell of the next one.
    of->tls->shut = settled_ && !of->lapsed.empty();
    if (rest.value_or(false)) of->held.put(*loop_, lease_of(*of));
    if (rest.value_or(false) && tells) {
      LOG_INFO(loop_->log(), "network",
               "listener {listener} has read its trust store and settings anew, and keeps its key",
               of->listener.name);
    }
    co_return std::unexpected(whole.error());
  }
  of->lapsed.clear();
  of->tls->shut = false;
  if (!*whole || !tells) co_return lease_of(*of);
  const rt::TlsFacts facts = of->tls->context->facts();
  LOG_INFO(loop_->log(), "network",
           "listener {listener} has read its stores anew; its certificate has the serial {serial}",
           of->listener.name, facts.own.empty() ? "none" : facts.own.front().serial);
  co_return lease_of(*of);
}

// Each once, though both roles of a listener have them.
void NodeSecurity::tell_warnings(const Use& of) const {
  const rt::TlsFacts facts = of.tls->context->facts();
  for (const std::string& warning : facts.warnings) {
    const bool told = std::ranges::any_of(uses_, [&](const Use& other) {
      return &other != &of && other.listener.name == of.listener.name &&
             std::ranges::count(other.tls->context->facts().warnings, warning) > 0;
    });
    if (told) continue;
    LOG_WARN(loop_->log(), "network", "listener {listener}: {warning}", of.listener.name, warning);
  }
}

rt::Task<NodeSecurity::Result<void>> NodeSecurity::try_out(config::Layers layers) {
  const auto turn = co_await loading_.lock();
  forget_closed_listeners();
  for (const Use& each : uses_) {
    const auto refuse = [&each](const std::string& why) {
      return std::unexpected("listener " + each.listener.name + ": " + why);
    };
    auto settings = co_await read_listener_tls(loop_, &layers, each.listener, each.role);
    if (!settings) co_return refuse(settings.error());
    if (*settings == each.taken) continue;
    const auto context = co_await successor(&each, std::move(*settings));
    if (!context) co_return refuse(context.error());
  }
  co_return {};
}

std::vector<TlsState> NodeSecurity::states() const {
  std::vector<TlsState> states;
  // Servers first: the other role adds only the listeners that this node does not have itself.
  for (const rt::TlsRole role : {rt::TlsRole::kServer, rt::TlsRole::kClient}) {
    for (const Use& each : uses_) {
      const bool closed = role == rt::TlsRole::kServer && each.tls.use_count() == 1;
      if (each.role != role || closed ||
          std::ranges::count(states, each.listener.name, &TlsState::listener) > 0) {
        continue;
      }
      TlsState& state = states.emplace_back();
      state.listener = each.listener.name;
      const rt::TlsFacts facts = each.tls->context->facts();
      if (const auto* first = facts.first_to_end()) state.valid_until = first->valid_until;
      state.trust_valid_until = facts.trust_ends();
      state.handshakes = each.tls->handshakes.load(std::memory_order_relaxed);
      state.failed_handshakes = each.tls->failed_handshakes.load(std::memory_order_relaxed);
    }
  }
  return states;
}

}  // namespace moldau::broker
