#include "server/logins.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "config/principal.h"
#include "config/properties.h"
#include "rt/call.h"
#include "rt/disk.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "security/sasl_messages.h"
#include "security/sasl_text.h"
#include "server/listener_keytab.h"
#include "wire/plain_token_tag.h"

namespace moldau::broker {
namespace {

using security::ScramMechanism;
constexpr std::string_view kWrongUserOrPassword = "the user is unknown or the password is wrong";
constexpr std::string_view kKeySetUnavailable =
    "no key fits the token, and the key set cannot be fetched: see moldau check";
constexpr std::string_view kTooManyKeyWaiters =
    "no key fits the token, and too many logins wait for the next fetch of the key set";

rt::Task<JaasFile> read_jaas_file(rt::Loop* loop, std::string path) {
  const std::string start = "the JAAS file " + path;
  const auto bytes = co_await rt::read_file(loop->disk(), path, config::kPropertiesBytesMax);
  if (!bytes) co_return std::unexpected(start + " cannot be read: " + bytes.error().to_string());
  const auto text = base::decode_text_file(bytes->text());
  if (!text) co_return std::unexpected(start + " " + text.error());
  auto sections = security::parse_jaas_file(*text);
  if (!sections) co_return std::unexpected(start + " cannot be read: " + sections.error());
  co_return sections;
}

bool has_unusable_listener(const config::Layers& layers, const std::string& listener) {
  return base::lower(layers.get("listeners").value_or("")).contains(base::lower(listener) + ":") &&
         !config::load_anew(layers).ok();
}

// False when the node stops.
rt::Task<bool> refresh_key_set(rt::Scope* scope, KeySet set) {
  co_await set.refresh(&scope->loop(), scope->token());
  co_return !scope->stop_requested();
}

rt::Task<BearerResult> check_with_held_keys(rt::Loop* loop, ListenerLoginsRef listener,
                                            std::string token) {
  co_return co_await rt::run_work(
      *loop, [listener, text = std::move(token), now = loop->wall_now()] {
        const auto keys = listener->key_set->held();
        const security::SigningKeys none;
        return security::check_bearer_token(text, keys ? *keys : none,
                                            listener->settings.bearer_rules, now);
      });
}

bool nodes_use_kerberos_at(const config::BrokerConfig& config, const ListenerLogins& listener) {
  const bool of_controllers = listener.kind == ListenerKind::kController;
  if (!of_controllers && listener.name != config.network.inter_broker_listener) return false;
  const auto mechanism = config.layers.get(of_controllers ? "sasl.mechanism.controller.protocol"
                                                          : "sasl.mechanism.inter.broker.protocol");
  return !mechanism || base::trim(*mechanism, base::kWhitespace) == security::kKerberosMechanism;
}

// Without their name the nodes would refuse each other, and no quorum could undo the change.
std::expected<void, std::string> check_name_of_nodes(const config::BrokerConfig& config,
                                                     const ListenerLoginsRef& listener,
                                                     const LoginSettings& next) {
  if (listener == nullptr || listener->keytab == nullptr) return {};
  if (!nodes_use_kerberos_at(config, *listener)) return {};
  if (!next.keytab) {
    return std::unexpected("listener " + listener->name + " would no longer serve GSSAPI, with " +
                           "which nodes log in there; give the nodes another mechanism first");
  }
  const auto now = listener->keytab->own_user(listener->settings.kerberos_rules);
  if (!now || now == listener->keytab->own_user(next.kerberos_rules)) return {};
  return std::unexpected(
      std::string(security::kKerberosRulesKey) + " would no longer make the user " + *now + " of " +
      listener->keytab->settings().principal + ", with which nodes log in at listener " +
      listener->name + "; keep a rule that does, or change the rules in the node's file");
}

// The credential reports a failure by itself.
rt::Task<> load_new_keytab(rt::Loop* loop, std::shared_ptr<const ListenerKeytab> keytab,
                           rt::StopToken token) {
  std::ignore = co_await keytab->load(loop, token);
}

std::string user_in(std::string_view principal) {
  return std::string(config::parse_principal(principal).value_or(config::PrincipalParts()).name);
}

rt::Task<> notify_login_waiters(rt::Signal* changed) {
  changed->notify_all();
  co_return;
}

}  // namespace

bool is_undecided(std::string_view bearer_error) {
  return bearer_error == kKeySetUnavailable || bearer_error == kTooManyKeyWaiters;
}

bool ListenerLogins::knows_plain(const std::string& user, std::string_view password) const {
  const auto found = settings.plain_users.find(user);
  const bool known = found != settings.plain_users.end();
  const bool same = security::same_secret(password, known ? found->second.reveal() : user);
  return known && same && !password.empty();
}

Logins::Logins(Options options)
    : options_(std::move(options)),
      times_(login_times_of(options_.config->layers)),
      listeners_(std::make_shared<const ByListener>()),
      session_limits_(std::make_shared<const std::map<std::string, SessionLimits>>()),
      scope_(*options_.loops.front()) {
  for (rt::Loop* loop : options_.loops) {
    changed_.push_back(std::make_unique<rt::Signal>(*loop));
    stretching_.push_back(std::make_unique<rt::Mutex>(*loop));
  }
}

rt::Task<std::expected<void, std::string>> Logins::load() {
  const config::BrokerConfig* config = options_.config;
  const std::string path(config->layers.get("moldau.sasl.jaas.file").value_or(""));
  if (!path.empty()) jaas_file_ = co_await read_jaas_file(&scope_.loop(), path);
  const std::vector<std::string> problems = configure(config->layers, config->network);
  if (!problems.empty()) co_return std::unexpected(problems.front());
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners) {
    if (listener->keytab == nullptr) continue;
    const auto loaded = co_await listener->keytab->load(&scope_.loop(), scope_.token());
    if (loaded) continue;
    co_return std::unexpected("listener " + name + " cannot serve GSSAPI: " + loaded.error());
  }
  const auto own = towards_brokers().value_or(std::nullopt).value_or(security::SaslLogin());
  user_at_brokers_ = own.user;
  // Other nodes come with the name that the rules give, not with their Kerberos principal.
  const ListenerLoginsRef inner = of(config->network.inter_broker_listener);
  if (own.kerberos && inner != nullptr && inner->keytab != nullptr) {
    user_at_brokers_ = inner->keytab->own_user(inner->settings.kerberos_rules).value_or("");
  }
  for (const auto& [name, listener] : *listeners) {
    const std::optional<KeySetSettings> wanted = listener->settings.key_set;
    if (!wanted) continue;
    const auto loaded =
        co_await load_key_set(&scope_.loop(), *listener->key_set, *wanted, scope_.token());
    if (loaded) continue;
    co_return std::unexpected("listener " + name + " cannot serve logins without the keys of " +
                              "sasl.oauthbearer.jwks.endpoint.url: " + loaded.error());
  }
  co_return {};
}

void Logins::set_users_at_start(ScramUsers users, base::Offset end) {
  const auto listeners = listeners_.load();
  const bool needed = std::ranges::any_of(
      *listeners, [](const auto& each) { return each.second->kind == ListenerKind::kController; });
  if (needed) users_at_start_ = std::move(users);
  log_end_at_start_ = end;
}

void Logins::follow(const config::Layers& layers, const config::NetworkConfig& network) {
  for (const std::string& problem : configure(layers, network)) {
    LOG_ERROR(
        scope_.loop().log(), "login",
        "{error}; that mechanism lets no client in there until you set or unset the stored value",
        problem);
  }
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners) {
    if (listener->keytab == nullptr || scope_.stop_requested()) continue;
    scope_.spawn(load_new_keytab(&scope_.loop(), listener->keytab, scope_.token()));
  }
  accounts_changed();
}

std::expected<void, std::string> Logins::try_out(const config::Layers& before,
                                                 const config::Layers& after) const {
  const config::LoadedConfig anew = config::load_anew(after);
  const config::NetworkConfig& network = anew.ok() ? anew.config.network : options_.config->network;
  for (const auto* listeners : {&network.broker_listeners, &network.controller_listeners}) {
    for (const config::Listener& listener : *listeners) {
      if (!has_sasl(listener.protocol)) continue;
      const auto next = login_settings_of(after, jaas_file_, listener.name);
      if (next) {
        TRY(check_name_of_nodes(*options_.config, of(listener.name), *next));
        continue;
      }
      const auto now = login_settings_of(before, jaas_file_, listener.name);
      if (now || now.error() != next.error() || of(listener.name) == nullptr)
        return std::unexpected(next.error());
    }
  }
  return {};
}

std::shared_ptr<const ListenerKeytab> Logins::keytab_for(const std::string& listener,
                                                         const LoginSettings& settings) const {
  if (!settings.keytab) return nullptr;
  const ListenerLoginsRef logins = of(listener);
  auto before = logins == nullptr ? nullptr : logins->keytab;
  if (before != nullptr && before->settings() == *settings.keytab) return before;
  return std::make_shared<const ListenerKeytab>(listener, *settings.keytab, before.get());
}

// Without it the cluster would fall apart, and nobody could mend the setting.
void Logins::add_own_user(const std::string& listener, LoginSettings& settings) const {
  const config::BrokerConfig& config = *options_.config;
  if (options_.remote_accounts != nullptr) return;
  const bool of_brokers = listener == config.network.inter_broker_listener;
  if (!of_brokers && listener != config.network.controller_listener_names.front()) return;
  const auto own = node_login_of(
      config.layers, jaas_file_, listener,
      of_brokers ? "sasl.mechanism.inter.broker.protocol" : "sasl.mechanism.controller.protocol");
  if (!own || own->mechanism != security::kPlainMechanism || settings.has(own->mechanism)) return;
  settings.mechanisms.push_back(own->mechanism);
  settings.plain_users[own->user] = own->password;
}

// Only the nodes know their PLAIN users, and those may differ from node to node.
const wire::DelegationTokenRecord* Logins::find_token(const metadata::Image& image,
                                                      const std::string& id) const {
  const wire::DelegationTokenRecord* token = image.tokens().find(id);
  if (token == nullptr) return nullptr;
  const auto listeners = listeners_.load();
  const auto exists = [&](const std::string& principal, std::uint32_t tag) {
    const auto login = wire::plain_login_in(token->unknown_tags, tag);
    if (!login) return true;
    const std::string user = user_in(principal);
    for (const auto& [name, listener] : *listeners) {
      if (listener->settings.plain_users.contains(user)) return true;
    }
    const Standing moved = standing_in(image, {.kind = Account::Kind::kScram, .name = user});
    if (moved != Standing::kDeleted) return true;
    const Account there{.kind = Account::Kind::kPlain,
                        .name = user,
                        .node = login->node,
                        .listener = login->listener};
    if (login->node == options_.config->node_id || standing_in(image, there) == Standing::kDeleted)
      return false;
    // That node revokes the token when its file loses the user. While it is away, this node's
    // listener of that name stands in for it.
    const auto own = listeners->find(login->listener);
    if (own == listeners->end()) return true;
    if (const auto* broker = image.broker(login->node)) return !broker->fenced;
    // A node with both roles stays among the controllers when its broker is unregistered.
    return own->second->kind == ListenerKind::kController &&
           image.controllers().contains(login->node);
  };
  const bool valid =
      exists(token->requester, wire::kPlainTokenTag) && exists(token->owner, wire::kPlainOwnerTag);
  return valid ? token : nullptr;
}

Account Logins::plain_account(std::string listener, std::string user, base::Secret password) const {
  return {.kind = Account::Kind::kPlain,
          .name = std::move(user),
          .verifier = std::move(password),
          .node = options_.config->node_id,
          .listener = std::move(listener)};
}

void Logins::set_current(base::Instant now) {
  current_at_ = now;
  current_ = true;
}

void Logins::doubt(base::Instant since) {
  current_ = false;
  doubted_since_ = since;
  ++doubts_;  // last: whoever sees it move reads the others
}

void Logins::accounts_changed() {
  ++version_;
  if (!awaited_ || scope_.stop_requested()) return;
  for (rt::Loop* loop : options_.loops) scope_.spawn(wake_waiters(loop));
}

rt::Task<> Logins::wake_waiters(rt::Loop* loop) {
  co_await rt::call(scope_.loop(), *loop, notify_login_waiters(changed_[loop->index()].get()));
}

std::uint64_t Logins::version() const {
  return options_.remote_accounts != nullptr ? options_.remote_accounts->version()
                                             : version_.load();
}

rt::Task<> Logins::wait_for_change(rt::Loop* loop, std::uint64_t seen, rt::StopToken token) {
  awaited_ = true;
  while (version() == seen && !token.stop_requested()) {
    co_await changed_[loop->index()]->wait(token);
  }
}

Standing Logins::standing_of(const Account& account, const ListenerInfo& listener) const {
  using Kind = Account::Kind;
  if (account.kind == Kind::kPlain) {
    const ListenerLoginsRef logins = of(listener.name);
    if (logins == nullptr || !logins->settings.plain_users.contains(account.name)) {
      return Standing::kDeleted;
    }
    const bool same = logins->settings.plain_users.at(account.name) == account.verifier;
    return same ? Standing::kValid : Standing::kChanged;
  }
  // The broker behind an edge watches the cluster's accounts for it.
  if (options_.remote_accounts != nullptr) return Standing::kValid;
  if (account.kind == Kind::kDelegationToken) {
    const auto image = options_.image();
    return find_token(*image, account.name) != nullptr ? Standing::kValid : Standing::kDeleted;
  }
  Standing standing = Standing::kDeleted;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const auto found = find_user(listener.kind, mechanism, account.name);
    if (!found) continue;
    if (verifier_of(*found) == account.verifier) return Standing::kValid;
    standing = Standing::kChanged;
  }
  return standing;
}

SessionLimits Logins::session_limits(const std::string& listener) const {
  const auto all = session_limits_.load();
  const auto own = all->find(listener);
  SessionLimits limits = own == all->end() ? SessionLimits() : own->second;
  if (options_.remote_accounts != nullptr) {
    tighten(limits, options_.remote_accounts->session_limits());
  }
  return limits;
}

bool Logins::is_nodes_login(const std::string& listener, const std::string& user) const {
  return listener == options_.config->network.inter_broker_listener && user == user_at_brokers_;
}

std::vector<wire::PlainUser> Logins::plain_users() const {
  std::vector<wire::PlainUser> users;
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners) {
    for (const auto& [user, password] : listener->settings.plain_users) {
      if (password.empty()) continue;
      users.push_back({.name = user, .listener = name, .source = listener->settings.plain_source});
    }
  }
  return users;
}

bool Logins::names_plain_user(const config::Layers& layers, const std::string& listener,
                              const std::string& user) const {
  return (of(listener) != nullptr || has_unusable_listener(layers, listener)) &&
         mentions_plain_user(layers, jaas_file_, listener, user);
}

std::vector<std::string> Logins::configure(const config::Layers& layers,
                                           const config::NetworkConfig& network) {
  ByListener made;
  std::vector<std::string> problems;
  std::map<std::string, SessionLimits> limits;
  const auto add = [&](const config::Listener& listener, ListenerKind kind) {
    limits[listener.name] = session_limits_of(layers, listener.name);
    if (!has_sasl(listener.protocol)) return;
    auto settings = login_settings_of(layers, jaas_file_, listener.name);
    if (!settings) {
      problems.push_back(std::move(settings.error()));
      settings = remaining_login_settings(layers, jaas_file_, listener.name);
      add_own_user(listener.name, *settings);
    }
    const std::optional<KeySetSettings> wanted = settings->key_set;
    auto keytab = keytab_for(listener.name, *settings);
    auto key_set = wanted ? key_set_for(listener.name, *wanted, made) : nullptr;
    made[listener.name] =
        std::make_shared<const ListenerLogins>(ListenerLogins{.name = listener.name,
                                                              .kind = kind,
                                                              .settings = std::move(*settings),
                                                              .keytab = std::move(keytab),
                                                              .key_set = std::move(key_set)});
  };
  for (const auto& each : network.broker_listeners) add(each, ListenerKind::kBroker);
  for (const auto& each : network.controller_listeners) add(each, ListenerKind::kController);
  // Before any other loop sees a listener, and never again.
  if (!made.empty() && salt_secret_.empty()) {
    std::array<std::byte, security::kScramRandomBytes> random{};
    scope_.loop().fill_random(random);
    salt_secret_ = base::as_text(random);
  }
  session_limits_.store(
      std::make_shared<const std::map<std::string, SessionLimits>>(std::move(limits)));
  listeners_.store(std::make_shared<const ByListener>(std::move(made)));
  return problems;
}

std::shared_ptr<KeySet> Logins::key_set_for(const std::string& listener_name,
                                            const KeySetSettings& settings,
                                            const ByListener& made) {
  const auto before = listeners_.load();
  for (const ByListener* listeners : {&made, before.get()}) {
    for (const auto& [name, listener] : *listeners) {
      if (listener->settings.key_set == settings) return listener->key_set;
    }
  }
  return std::make_shared<KeySet>(hold_key_set(listener_name, settings, options_.fetch));
}

Logins::NodeLogin Logins::towards_controllers() const {
  const config::BrokerConfig& config = *options_.config;
  if (!has_sasl(config.network.controller_protocol)) return std::nullopt;
  return TRY(node_login_of(config.layers, jaas_file_, config.network.controller_listener_names[0],
                           "sasl.mechanism.controller.protocol"));
}

Logins::NodeLogin Logins::towards_brokers() const {
  const config::BrokerConfig& config = *options_.config;
  const std::string& name = config.network.inter_broker_listener;
  if (!has_sasl(config.network.inter_broker_protocol)) return std::nullopt;
  auto read =
      node_login_of(config.layers, jaas_file_, name, "sasl.mechanism.inter.broker.protocol");
  // Kafka's controllers never connect to brokers, so their files need no login for that.
  if (!read && !config.is_broker) return std::nullopt;
  auto login = TRY(std::move(read));
  const ListenerLoginsRef listener = of(name);
  if (listener == nullptr || listener->settings.has(login.mechanism)) return login;
  return std::unexpected("sasl.mechanism.inter.broker.protocol is " + login.mechanism +
                         ", which is not among the sasl.enabled.mechanisms of listener " + name);
}

ListenerLoginsRef Logins::of(const std::string& listener) const {
  const auto listeners = listeners_.load();
  const auto found = listeners->find(listener);
  return found == listeners->end() ? nullptr : found->second;
}

std::vector<ListenerLoginsRef> Logins::for_http() const {
  const auto kind = options_.config->is_broker ? ListenerKind::kBroker : ListenerKind::kController;
  const auto listeners = listeners_.load();
  std::vector<ListenerLoginsRef> chosen;
  for (const auto& [name, listener] : *listeners) {
    if (listener->kind == kind) chosen.push_back(listener);
  }
  return chosen;
}

std::optional<security::ScramCredential> Logins::find_user(ListenerKind listener,
                                                           ScramMechanism mechanism,
                                                           const std::string& user) const {
  const metadata::ScramKey key{.mechanism = static_cast<std::int8_t>(mechanism), .user = user};
  const bool lags = options_.image_offset() + 1 < log_end_at_start_;
  const auto image = options_.image();
  if (listener == ListenerKind::kController && (lags || !image->metadata_version())) {
    const auto found = users_at_start_.find(key);
    if (found == users_at_start_.end()) return std::nullopt;
    return found->second;
  }
  const security::ScramCredential* found = image->scram().find(key);
  if (found == nullptr) return std::nullopt;
  return *found;
}

std::string Logins::made_up_salt(ScramMechanism mechanism, const std::string& user) const {
  return security::hmac_of(security::digest_for(mechanism), salt_secret_, user)
      .substr(0, security::kScramRandomBytes);
}

rt::Task<security::ScramCredential> Logins::stretch(rt::Loop* loop, ScramMechanism mechanism,
                                                    std::string password, std::string salt,
                                                    std::int32_t iterations) {
  // The workers also unpack batches and read from disk: logins must not take all of them.
  const auto turn = co_await stretching_[loop->index()]->lock();
  co_return co_await rt::run_work(
      *loop, [mechanism, iterations, text = std::move(password), with = std::move(salt)] {
        return security::scram_record(mechanism, "", text, with, iterations);
      });
}

rt::Task<ScramAccount> Logins::scram_account(rt::Loop* loop, ListenerKind listener,
                                             ScramMechanism mechanism, std::string user,
                                             bool by_token) {
  if (options_.remote_accounts != nullptr) {
    co_return co_await options_.remote_accounts->find(
        loop, {.mechanism = mechanism, .user = std::move(user), .by_token = by_token});
  }
  const std::string salt = made_up_salt(mechanism, user);
  ScramAccount account;
  account.credential.salt = base::SharedBytes::copy_of(salt);
  account.credential.iterations = security::kScramIterationsMin;
  account.principal.name = user;
  if (!by_token) {
    auto found = find_user(listener, mechanism, user);
    if (found && found->iterations >= security::kScramIterationsMin) {
      account.credential = std::move(*found);
    } else {
      account.refusal = "the user has no credential for this mechanism";
    }
    co_return account;
  }
  const auto image = options_.image();
  const wire::DelegationTokenRecord* token = find_token(*image, user);
  if (token_secret().empty()) {
    account.refusal = "delegation.token.secret.key is not set on this node";
  } else if (token == nullptr) {
    account.refusal = "the delegation token is unknown, or its PLAIN user was removed";
  } else if (std::min(token->expiration_timestamp, token->max_timestamp) <= loop->wall_now()) {
    account.refusal = "the delegation token has expired";
  } else {
    account.principal.name = user_in(token->owner);
    account.principal.by_token = true;
    account.expires = std::min(token->expiration_timestamp, token->max_timestamp);
    account.credential = co_await stretch(
        loop, mechanism, base::to_base64(security::token_hmac(token_secret().reveal(), user)), salt,
        security::kScramIterationsMin);
  }
  co_return account;
}

rt::Task<BearerResult> Logins::bearer_of(rt::Loop* loop, ListenerLoginsRef listener,
                                         std::string token, rt::StopToken stop) {
  const KeySet set = *listener->key_set;
  const std::uint64_t begun = set.reads_begun();
  Allowance::Charge waiting;
  for (;;) {
    // A fetch that began before the token came may have missed its key.
    const bool is_fetched = set.reads_ended() > begun;
    BearerResult bearer = co_await check_with_held_keys(loop, listener, token);
    if (bearer || bearer.error() != security::kUnknownSigningKey) co_return bearer;
    // Without any keys the set is fetched every second, and no login needs to ask for that.
    if ((is_fetched || set.held() == nullptr) && !set.report().failure.empty()) break;
    if (is_fetched) co_return bearer;
    if (!waiting) {
      const std::size_t places = std::min(1 + token.size() / kKeyWaiterBytes, kKeyWaitersMax);
      waiting = key_waiters_.try_take(places, kKeyWaitersMax);
    }
    if (!waiting) co_return std::unexpected(kTooManyKeyWaiters);
    if (!co_await rt::sleep_until(*loop, std::max(loop->now(), set.refresh_at()), stop)) break;
    // Not with `stop`: a client that leaves must not cancel the fetch that others wait for.
    if (!co_await rt::call(*loop, *options_.loops.front(), refresh_key_set(&scope_, set))) break;
  }
  co_return std::unexpected(kKeySetUnavailable);
}

rt::Task<LoginResult> Logins::check_password(rt::Loop* loop, std::string user,
                                             std::string password) {
  const std::vector<ListenerLoginsRef> listeners = for_http();
  const auto principal = [&user](Account account) {
    return Principal{.name = user, .account = std::make_shared<const Account>(std::move(account))};
  };
  for (const ListenerLoginsRef& listener : listeners) {
    if (listener->knows_plain(user, password)) {
      co_return principal(plain_account(listener->name, user, {}));
    }
  }
  // The time of the hashing must not tell whether the user exists.
  const base::Instant failure_at = loop->now() + times_.failure_delay;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const auto offering = std::ranges::find_if(listeners, [mechanism](const auto& each) {
      return each->settings.has(security::scram_name(mechanism));
    });
    if (offering == listeners.end()) continue;
    const ScramAccount account =
        co_await scram_account(loop, (*offering)->kind, mechanism, user, false);
    if (account.unavailable || !account.refusal.empty()) continue;
    const security::ScramCredential* known = &account.credential;
    const security::ScramCredential given = co_await stretch(
        loop, mechanism, password, std::string(known->salt.text()), known->iterations);
    if (security::same_secret(given.stored_key.text(), known->stored_key.text()))
      co_return principal({.kind = Account::Kind::kScram, .name = user});
  }
  co_await rt::sleep_until(*loop, failure_at);
  co_return std::unexpected(std::string(kWrongUserOrPassword));
}

rt::Task<LoginResult> Logins::check_bearer(rt::Loop* loop, std::string token) {
  std::string_view why = "no listener has the mechanism OAUTHBEARER";
  const std::vector<ListenerLoginsRef> listeners = for_http();
  // A token that one listener takes must not wait for the key set of another.
  std::vector<ListenerLoginsRef> lack_the_key;
  for (const ListenerLoginsRef& listener : listeners) {
    if (listener->key_set == nullptr) continue;
    auto bearer = co_await check_with_held_keys(loop, listener, token);
    if (bearer) co_return Principal{.type = "User", .name = std::move(bearer->subject)};
    why = bearer.error();
    if (why == security::kUnknownSigningKey &&
        std::ranges::count(lack_the_key, listener->key_set, &ListenerLogins::key_set) == 0) {
      lack_the_key.push_back(listener);
    }
  }
  for (const ListenerLoginsRef& listener : lack_the_key) {
    auto bearer = co_await bearer_of(loop, listener, token, {});
    if (bearer) co_return Principal{.type = "User", .name = std::move(bearer->subject)};
    if (!is_undecided(why)) why = bearer.error();
  }
  co_await rt::sleep_for(*loop, times_.failure_delay);
  co_return std::unexpected(std::string(why));
}

}  // namespace moldau::broker
