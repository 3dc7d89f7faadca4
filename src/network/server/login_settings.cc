#include "server/login_settings.h"

#include <algorithm>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "config/providers.h"
#include "config/table.h"
#include "config/value.h"
#include "security/sasl_messages.h"
#include "security/sasl_text.h"
#include "security/scram.h"

namespace moldau::broker {
namespace {

using LoginRead = std::expected<void, std::string>;
constexpr std::string_view kJaasConfigKey = "sasl.jaas.config";
// Longer times count as this, so that no sum of them overflows.
constexpr base::Milliseconds64 kLoginTimeMax = std::chrono::hours(24 * 3'650);

// The keys as one mechanism of one listener sees them.
class MechanismKeys {
 public:
  MechanismKeys(const config::Layers& layers, std::string_view listener, std::string_view mechanism)
      : layers_(&layers),
        listener_(base::lower(listener)),
        mechanism_(mechanism),
        of_listener_("listener.name." + listener_ + "."),
        of_mechanism_(of_listener_ + base::lower(mechanism) + ".") {}

  [[nodiscard]] std::optional<std::string> set(std::string_view key) const {
    const std::string name(key);
    for (const std::string& each : {of_mechanism_ + name, of_listener_ + name, name}) {
      if (auto value = exactly(each)) return value;
    }
    return std::nullopt;
  }
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const {
    if (auto value = set(key)) return value;
    const config::Key* row = config::find_key(config::Scope::kBroker, key);
    const auto text = row == nullptr ? std::nullopt : row->default_text();
    return text ? std::optional<std::string>(*text) : std::nullopt;
  }
  [[nodiscard]] std::string text(std::string_view key) const {
    const std::string value = get(key).value_or("");
    return std::string(base::trim(value, base::kWhitespace));
  }
  [[nodiscard]] std::int64_t number(std::string_view key) const {
    return base::parse_integer(text(key)).value_or(0);
  }
  [[nodiscard]] base::Milliseconds64 time(std::string_view key) const {
    return std::clamp(base::Milliseconds64(number(key)), base::Milliseconds64(0), kLoginTimeMax);
  }
  [[nodiscard]] bool is_true(std::string_view key) const {
    return base::lower(text(key)) == "true";
  }
  [[nodiscard]] std::vector<std::string> list(std::string_view key) const {
    std::vector<std::string> words;
    const std::string all = text(key);
    for (const std::string_view part : security::split_at(all, ',')) {
      std::string word(base::trim(part, base::kWhitespace));
      if (!word.empty() && std::ranges::find(words, word) == words.end()) {
        words.push_back(std::move(word));
      }
    }
    return words;
  }
  [[nodiscard]] security::SettingLookup lookup() const {
    return [this](std::string_view key) { return get(key); };
  }
  [[nodiscard]] std::string jaas_key() const { return of_mechanism_ + std::string(kJaasConfigKey); }

  // As in Kafka: the mechanism's key, else the file's section of the listener, else that of all.
  // Kafka passes over the key without the mechanism; here it comes last. Without options when there
  // is none.
  [[nodiscard]] std::expected<security::JaasEntry, std::string> entry(const JaasFile& file) const {
    const std::string module(security::login_module_of(mechanism_).value_or(""));
    if (const auto text = exactly(jaas_key())) {
      auto own = parse(jaas_key(), *text);
      if (own && is_stored(jaas_key())) blank_references(*own);
      if (!own || own->module == module) return own;
      return std::unexpected(jaas_key() + " names the login module " + own->module + ", and " +
                             mechanism_ + " is served only with " + module);
    }
    if (!file) return std::unexpected(file.error());
    auto section = file->find(listener_ + ".KafkaServer");
    if (section == file->end()) section = file->find("KafkaServer");
    if (section != file->end()) return entry_in(section->first, section->second, module);
    if (const auto text = set(kJaasConfigKey)) {
      auto shared = parse(std::string(kJaasConfigKey), *text);
      if (shared && is_stored(shared_jaas_key())) blank_references(*shared);
      if (!shared || shared->module == module) return shared;
    }
    return security::JaasEntry{.module = module, .options = {}};
  }

  [[nodiscard]] bool is_stored(const std::string& name) const {
    return layers_->dynamic_broker.contains(name) || layers_->dynamic_default.contains(name);
  }
  // Where entry() has found its options.
  [[nodiscard]] std::string source(const JaasFile& file) const {
    const bool in_jaas_file =
        file && (file->contains(listener_ + ".KafkaServer") || file->contains("KafkaServer"));
    if (!exactly(jaas_key()) && in_jaas_file) return "the JAAS file";
    const std::string key = exactly(jaas_key()) ? jaas_key() : shared_jaas_key();
    return is_stored(key) ? "the stored setting " + key : key + " in the node's settings";
  }

 private:
  [[nodiscard]] std::string shared_jaas_key() const {
    const std::string own = of_listener_ + std::string(kJaasConfigKey);
    return exactly(own) ? own : std::string(kJaasConfigKey);
  }
  // Kafka or an older release may have stored a reference. Its user gets no password, and the other
  // users of the value keep theirs.
  static void blank_references(security::JaasEntry& entry) {
    for (auto& [name, value] : entry.options) {
      if (config::has_reference(value.reveal())) value = {};
    }
  }
  [[nodiscard]] std::optional<std::string> exactly(const std::string& name) const {
    for (const config::Values* layer :
         {&layers_->dynamic_broker, &layers_->dynamic_default, &layers_->file}) {
      if (const auto found = layer->find(name); found != layer->end()) return found->second;
    }
    return std::nullopt;
  }
  static std::expected<security::JaasEntry, std::string> parse(const std::string& key,
                                                               const std::string& text) {
    auto parsed = security::parse_jaas_config(text);
    if (!parsed) return std::unexpected(key + " cannot be read: " + parsed.error());
    return parsed;
  }
  static std::expected<security::JaasEntry, std::string> entry_in(
      const std::string& section, const std::vector<security::JaasEntry>& entries,
      const std::string& module) {
    security::JaasEntry merged{.module = module, .options = {}};
    for (const security::JaasEntry& each : entries) {
      if (each.module == module) merged.options.insert(each.options.begin(), each.options.end());
    }
    for (const auto& [name, value] : merged.options) {
      if (!value.reveal().contains("${")) continue;
      return std::unexpected("section " + section +
                             " of the JAAS file has a value with ${...}, and there are no Java "
                             "system properties: use sasl.jaas.config with a config provider");
    }
    return merged;
  }

  const config::Layers* layers_;
  std::string listener_;
  std::string mechanism_;
  std::string of_listener_;
  std::string of_mechanism_;
};

LoginRead read_plain_users(const MechanismKeys& keys, const security::JaasEntry& entry,
                           LoginSettings& settings) {
  constexpr std::string_view kUser = "user_";
  for (const auto& [name, password] : entry.options) {
    if (name.starts_with(kUser)) settings.plain_users[name.substr(kUser.size())] = password;
  }
  // An error would keep the users that a stored value without any is meant to remove.
  if (!settings.plain_users.empty() || keys.is_stored(keys.jaas_key())) return {};
  return std::unexpected("PLAIN has no users: give " + keys.jaas_key() +
                         ", or section KafkaServer of the JAAS file, the login module " +
                         entry.module + " with options user_NAME=\"PASSWORD\"");
}

LoginRead read_bearer_rules(const MechanismKeys& keys, const security::JaasEntry& entry,
                            LoginSettings& settings) {
  TRY(security::check_kafka_class(
      keys.lookup(), "sasl.oauthbearer.jwt.validator.class",
      {"oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator"}));
  const auto at_least = [&](std::string_view key, base::Milliseconds64 least) {
    return std::max(keys.time(key), least);
  };
  using namespace std::chrono_literals;
  settings.key_set = KeySetSettings{
      .request = TRY(security::provider_request_of(keys.lookup(),
                                                   "sasl.oauthbearer.jwks.endpoint.url", entry)),
      .refresh = at_least("sasl.oauthbearer.jwks.endpoint.refresh.ms", 1s),
      .backoff = at_least("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 10ms),
      .backoff_max = keys.time("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")};
  if (!keys.set("sasl.server.max.receive.size")) {
    settings.frame_bytes_max =
        static_cast<std::size_t>(keys.number("sasl.server.max.receive.size"));
  }
  security::BearerRules& rules = settings.bearer_rules;
  const std::string issuer = keys.text("sasl.oauthbearer.expected.issuer");
  if (!issuer.empty()) rules.issuer = issuer;
  rules.audiences = keys.list("sasl.oauthbearer.expected.audience");
  rules.subject_claim = keys.text("sasl.oauthbearer.sub.claim.name");
  rules.clock_skew = std::chrono::seconds(
      std::clamp<std::int64_t>(keys.number("sasl.oauthbearer.clock.skew.seconds"), 0, INT32_MAX));
  if (issuer.empty() && !keys.is_true("sasl.oauthbearer.allow.unverified.issuer")) {
    return std::unexpected(
        "OAUTHBEARER needs sasl.oauthbearer.expected.issuer; to take tokens of any issuer, set "
        "sasl.oauthbearer.allow.unverified.issuer=true");
  }
  if (rules.audiences.empty() && !keys.is_true("sasl.oauthbearer.allow.unverified.audience")) {
    return std::unexpected(
        "OAUTHBEARER needs sasl.oauthbearer.expected.audience; to take tokens that were made for "
        "any service, set sasl.oauthbearer.allow.unverified.audience=true");
  }
  return {};
}

constexpr std::string_view kNeedsKeytab = "GSSAPI (Kerberos), which needs a keytab";

LoginRead read_keytab_and_rules(const MechanismKeys& keys, const security::JaasEntry& entry,
                                LoginSettings& settings) {
  KeytabSettings keytab{.path = entry.option("keyTab").value_or(""),
                        .principal = entry.option("principal").value_or("")};
  if (keytab.path.empty() || keytab.principal.empty()) {
    return std::unexpected(
        "sasl.enabled.mechanisms " +
        std::string(keys.set("sasl.enabled.mechanisms") ? "has" : "defaults to") + " " +
        std::string(kNeedsKeytab) + ": name other mechanisms, or give " + keys.jaas_key() +
        ", or section KafkaServer of the JAAS file, the login module " + entry.module +
        " with the options keyTab and principal");
  }
  constexpr std::string_view kFile = "file:";
  if (base::lower(keytab.path).starts_with(kFile)) keytab.path.erase(0, kFile.size());
  auto rules = security::KerberosRules::parse(keys.list(security::kKerberosRulesKey));
  if (!rules)
    return std::unexpected(std::string(security::kKerberosRulesKey) + ": " + rules.error());
  settings.keytab = std::move(keytab);
  settings.kerberos_rules = std::move(*rules);
  if (!keys.set("sasl.server.max.receive.size")) {
    settings.frame_bytes_max = std::max(settings.frame_bytes_max, kKerberosFrameBytesMax);
  }
  return {};
}

LoginRead read_mechanism(const MechanismKeys& keys, const JaasFile& file,
                         const std::string& mechanism, LoginSettings& settings) {
  if (!security::login_module_of(mechanism)) {
    return std::unexpected("sasl.enabled.mechanisms has " + mechanism +
                           ", which is not served; served are " +
                           std::string(security::kServedMechanisms));
  }
  TRY(security::check_kafka_class(
      keys.lookup(), "sasl.server.callback.handler.class",
      {"plain.internals.PlainServerCallbackHandler", "scram.internals.ScramServerCallbackHandler",
       "authenticator.SaslServerCallbackHandler", "oauthbearer.OAuthBearerValidatorCallbackHandler",
       "oauthbearer.secured.OAuthBearerValidatorCallbackHandler"}));
  const security::JaasEntry entry = TRY(keys.entry(file));
  if (mechanism == security::kPlainMechanism) {
    settings.plain_source = keys.source(file);
    return read_plain_users(keys, entry, settings);
  }
  if (mechanism == security::kBearerMechanism) return read_bearer_rules(keys, entry, settings);
  if (mechanism == security::kKerberosMechanism) {
    return read_keytab_and_rules(keys, entry, settings);
  }
  return {};
}

}  // namespace

bool LoginSettings::has(std::string_view mechanism) const {
  return std::ranges::find(mechanisms, mechanism) != mechanisms.end();
}

SessionLimits session_limits_of(const config::Layers& layers, const std::string& listener) {
  SessionLimits limits;
  for (const std::string_view mechanism :
       {security::kPlainMechanism, security::kBearerMechanism, security::kKerberosMechanism,
        security::scram_name(security::ScramMechanism::kSha256),
        security::scram_name(security::ScramMechanism::kSha512)}) {
    const auto limit = MechanismKeys(layers, listener, mechanism).time("connections.max.reauth.ms");
    if (limit.count() > 0) limits.emplace(mechanism, limit);
  }
  return limits;
}

void tighten(SessionLimits& limits, const SessionLimits& others) {
  for (const auto& [mechanism, limit] : others) {
    base::Milliseconds64& own = limits.try_emplace(mechanism, kLoginTimeMax).first->second;
    own = std::min(own, limit);
  }
}

LoginTimes login_times_of(const config::Layers& layers) {
  const MechanismKeys keys(layers, "", "");
  return {.login_max = keys.time("moldau.sasl.login.timeout.ms"),
          .failure_delay = keys.time("connection.failed.authentication.delay.ms")};
}

std::expected<LoginSettings, std::string> login_settings_of(const config::Layers& layers,
                                                            const JaasFile& file,
                                                            const std::string& listener) {
  const auto refuse = [&](const std::string& why) {
    return std::unexpected("listener " + listener + " cannot serve logins: " + why);
  };
  const MechanismKeys keys(layers, listener, "");
  LoginSettings settings;
  settings.mechanisms = keys.list("sasl.enabled.mechanisms");
  if (settings.mechanisms.empty()) return refuse("sasl.enabled.mechanisms is empty");
  if (keys.set("sasl.server.max.receive.size")) {
    settings.frame_bytes_max = static_cast<std::size_t>(
        std::max<std::int64_t>(keys.number("sasl.server.max.receive.size"), 0));
  }
  for (const std::string& mechanism : settings.mechanisms) {
    const auto read = read_mechanism({layers, listener, mechanism}, file, mechanism, settings);
    if (!read) return refuse(read.error());
  }
  return settings;
}

bool is_kerberos_error(std::string_view error) {
  return error.contains(kNeedsKeytab) || error.contains(security::kKerberosRulesKey);
}

LoginSettings remaining_login_settings(const config::Layers& layers, const JaasFile& file,
                                       const std::string& listener) {
  LoginSettings settings;
  for (const std::string& mechanism :
       MechanismKeys(layers, listener, "").list("sasl.enabled.mechanisms")) {
    LoginSettings with = settings;
    // SCRAM takes no users from the settings.
    if (!security::scram_named(mechanism) &&
        !read_mechanism({layers, listener, mechanism}, file, mechanism, with))
      continue;
    settings = std::move(with);
    settings.mechanisms.push_back(mechanism);
  }
  return settings;
}

bool mentions_plain_user(const config::Layers& layers, const JaasFile& file,
                         const std::string& listener, const std::string& user) {
  const std::string mechanisms =
      MechanismKeys(layers, listener, "").text("sasl.enabled.mechanisms");
  if (!base::lower(mechanisms).contains("plain")) return false;
  const MechanismKeys keys(layers, listener, security::kPlainMechanism);
  const std::string option = "user_" + user;
  const std::string text = keys.text(kJaasConfigKey);
  auto entry = keys.entry(file);
  if (!entry) entry = security::parse_jaas_config(text);
  return entry ? entry->options.contains(option) : text.contains(option);
}

bool stores_other_users(const config::Values& stored, const std::string& listener,
                        const std::string& user) {
  const config::Layers none;
  const auto text =
      stored.find(MechanismKeys(none, listener, security::kPlainMechanism).jaas_key());
  if (text == stored.end()) return false;
  const auto entry = security::parse_jaas_config(text->second);
  return entry && entry->module == security::kPlainLoginModule && !entry->option("user_" + user);
}

std::expected<security::SaslLogin, std::string> node_login_of(const config::Layers& layers,
                                                              const JaasFile& file,
                                                              const std::string& listener,
                                                              std::string_view mechanism_key) {
  const std::string mechanism = MechanismKeys(layers, listener, "").text(mechanism_key);
  const MechanismKeys keys(layers, listener, mechanism);
  const auto refuse = [&](const std::string& why) {
    return std::unexpected("this node cannot log in at listener " + listener + " with " +
                           std::string(mechanism_key) + "=" + mechanism + ": " + why);
  };
  if (!security::login_module_of(mechanism)) {
    return refuse("the mechanism is not served; served are " +
                  std::string(security::kServedMechanisms));
  }
  const auto entry = keys.entry(file);
  if (!entry) return refuse(entry.error());
  const bool kerberos = mechanism == security::kKerberosMechanism;
  if (kerberos && entry->options.empty()) {
    return refuse("Kerberos needs a keytab: give " + keys.jaas_key() + " the login module " +
                  entry->module +
                  " with useKeyTab=true, keyTab and principal, or name another mechanism");
  }
  if (mechanism != security::kBearerMechanism && !kerberos &&
      (!entry->option("username") || !entry->option("password"))) {
    return refuse("give " + keys.jaas_key() + " the login module " + entry->module +
                  " with the options username and password");
  }
  const std::string entry_text = entry->to_text();
  auto login = security::sasl_login_of([&](std::string_view key) -> std::optional<std::string> {
    if (key == "sasl.mechanism") return mechanism;
    return key == kJaasConfigKey ? entry_text : keys.get(key);
  });
  if (!login) return refuse(login.error());
  return login;
}

}  // namespace moldau::broker
