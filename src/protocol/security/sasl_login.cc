#include "security/sasl_login.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/base64.h"
#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "security/http_text.h"
#include "security/kerberos_login.h"
#include "security/sasl_messages.h"
#include "security/sasl_text.h"
#include "security/scram.h"

namespace moldau::security {
namespace {

using LoginChecked = std::expected<void, std::string>;

// The first that is set.
std::string first_setting(std::initializer_list<std::optional<std::string>> values) {
  for (const auto& value : values) {
    if (value && !value->empty()) return *value;
  }
  return {};
}

LoginChecked check_login_classes(const SettingLookup& get) {
  TRY(check_kafka_class(get, "sasl.login.class",
                        {"authenticator.DefaultLogin", "kerberos.KerberosLogin",
                         "oauthbearer.internals.OAuthBearerRefreshingLogin"}));
  TRY(check_kafka_class(
      get, "sasl.client.callback.handler.class",
      {"authenticator.SaslClientCallbackHandler", "kerberos.KerberosClientCallbackHandler",
       "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler"}));
  return check_kafka_class(get, "sasl.login.callback.handler.class",
                           {"oauthbearer.OAuthBearerLoginCallbackHandler",
                            "oauthbearer.secured.OAuthBearerLoginCallbackHandler"});
}

LoginChecked add_client_credentials(const SettingLookup& get, const JaasEntry& entry,
                                    ProviderRequest& request) {
  for (const char* key :
       {"sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file"}) {
    if (!get(key)) continue;
    return std::unexpected(std::string(key) +
                           " is set, and assertions are not served: log in with a client id and "
                           "secret, or with a token in a file");
  }
  std::string id = first_setting({get("sasl.oauthbearer.client.credentials.client.id"),
                                  entry.option("clientId"), get("sasl.oauthbearer.client.id")});
  std::string secret =
      first_setting({get("sasl.oauthbearer.client.credentials.client.secret"),
                     entry.option("clientSecret"), get("sasl.oauthbearer.client.secret")});
  if (id.empty() || secret.empty()) {
    return std::unexpected(
        "a token endpoint needs sasl.oauthbearer.client.credentials.client.id and "
        "sasl.oauthbearer.client.credentials.client.secret, or clientId and clientSecret in "
        "sasl.jaas.config");
  }
  if (base::lower(get("sasl.oauthbearer.header.urlencode").value_or("")) == "true") {
    id = form_encoded(id);
    secret = form_encoded(secret);
  }
  request.authorization = "Basic " + base::to_base64(id + ":" + secret);
  request.form = "grant_type=client_credentials";
  const std::string scope = first_setting({get("sasl.oauthbearer.scope"), entry.option("scope")});
  if (!scope.empty()) request.form += "&scope=" + form_encoded(scope);
  return {};
}

LoginChecked read_bearer_login(const SettingLookup& get, const JaasEntry& entry, SaslLogin& login) {
  constexpr std::string_view kExtension = "extension_";
  for (const auto& [name, value] : entry.options) {
    if (!name.starts_with(kExtension)) continue;
    login.extensions[name.substr(kExtension.size())] = value.reveal();
  }
  const std::string extensions = get("sasl.oauthbearer.extensions").value_or("");
  for (const std::string_view pair : split_at(extensions, ',')) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string_view::npos) continue;
    login.extensions[std::string(base::trim(pair.substr(0, equals), base::kWhitespace))] =
        pair.substr(equals + 1);
  }
  const std::string ready = get("sasl.oauthbearer.token").value_or("");
  login.bearer_token = std::string(base::trim(ready, base::kWhitespace));
  if (!login.bearer_token.empty()) return {};
  TRY(check_kafka_class(get, "sasl.oauthbearer.jwt.retriever.class",
                        {"oauthbearer.DefaultJwtRetriever", "oauthbearer.FileJwtRetriever",
                         "oauthbearer.ClientCredentialsJwtRetriever"}));
  ProviderRequest request =
      TRY(provider_request_of(get, "sasl.oauthbearer.token.endpoint.url", entry));
  if (request.url.scheme != ProviderUrl::Scheme::kFile) {
    TRY(add_client_credentials(get, entry, request));
  }
  login.token_request = std::move(request);
  const std::string factor = get("sasl.login.refresh.window.factor").value_or("");
  std::from_chars(factor.data(), factor.data() + factor.size(), login.refresh_factor);
  login.refresh_factor = login.refresh_factor > 0.5 ? std::min(login.refresh_factor, 1.0) : 0.5;
  return {};
}

}  // namespace

std::expected<void, std::string> check_kafka_class(const SettingLookup& get, std::string_view key,
                                                   std::initializer_list<std::string_view> served) {
  const std::string text = get(key).value_or("");
  const std::string name(base::trim(text, base::kWhitespace));
  const auto is_named = [&](std::string_view each) {
    return name == "org.apache.kafka.common.security." + std::string(each);
  };
  if (name.empty() || std::ranges::any_of(served, is_named)) return {};
  return std::unexpected(std::string(key) + " names the class " + name +
                         ", and Moldau loads no Java classes: remove the key to get the built-in "
                         "login of the mechanism");
}

std::expected<ProviderRequest, std::string> provider_request_of(const SettingLookup& get,
                                                                std::string_view key,
                                                                const JaasEntry& entry) {
  auto url = parse_provider_url(get(key).value_or(""));
  if (!url) {
    return std::unexpected("OAUTHBEARER needs " + std::string(key) +
                           " with an https:, http: or file: URL; unsigned tokens are not served");
  }
  ProviderRequest request;
  request.url = std::move(*url);
  for (const auto& [name, value] : entry.options) {
    if (name.starts_with("ssl.")) request.tls[name] = value;
  }
  if (const auto authorities = get("https.ca.location")) {
    request.tls["ssl.truststore.type"] = "PEM";
    request.tls["ssl.truststore.location"] = *authorities;
  }
  const auto read_time = [&](std::string_view name, base::Duration& time) {
    const std::int64_t number = base::parse_integer(get(name).value_or("")).value_or(0);
    if (number > 0) time = base::Milliseconds64(std::min<std::int64_t>(number, INT32_MAX));
  };
  read_time("sasl.login.connect.timeout.ms", request.connect_timeout);
  read_time("sasl.login.read.timeout.ms", request.read_timeout);
  return request;
}

std::expected<SaslLogin, std::string> sasl_login_of(const SettingLookup& get) {
  SaslLogin login;
  const std::string mechanism = first_setting({get("sasl.mechanism"), get("sasl.mechanisms")});
  login.mechanism = base::trim(mechanism, base::kWhitespace);
  if (login.mechanism.empty() && mentions_kerberos(get)) login.mechanism = kKerberosMechanism;
  const auto module = login_module_of(login.mechanism);
  if (!module) {
    const std::string what =
        login.mechanism.empty()
            ? "sasl.mechanism is not set, and no setting is for Kafka's default, Kerberos"
            : "the SASL mechanism " + login.mechanism + " is not served";
    return std::unexpected(what + "; served are " + std::string(kServedMechanisms));
  }
  TRY(check_login_classes(get));
  JaasEntry entry;
  if (const auto text = get("sasl.jaas.config")) {
    auto parsed = parse_jaas_config(*text);
    if (!parsed) return std::unexpected("sasl.jaas.config cannot be read: " + parsed.error());
    entry = std::move(*parsed);
    // Java takes the name and password of either of these for both mechanisms.
    const auto has_password = [](std::string_view name) {
      return name == kPlainLoginModule || name == kScramLoginModule;
    };
    if (has_password(*module) ? !has_password(entry.module) : entry.module != *module) {
      return std::unexpected("sasl.jaas.config names the login module " + entry.module + ", and " +
                             login.mechanism + " needs " + std::string(*module));
    }
  }
  if (login.mechanism == kBearerMechanism) {
    TRY(read_bearer_login(get, entry, login));
    return login;
  }
  if (login.mechanism == kKerberosMechanism) {
    login.user = login.kerberos.emplace(TRY(kerberos_login_of(get, entry))).who.principal;
    return login;
  }
  login.user = first_setting({get("sasl.username"), entry.option("username")});
  login.password = first_setting({get("sasl.password"), entry.option("password")});
  login.by_token = base::lower(entry.option("tokenauth").value_or("")) == "true";
  if (login.user.empty() || login.password.empty()) {
    return std::unexpected(login.mechanism +
                           " needs a user and a password: username and password in "
                           "sasl.jaas.config, or sasl.username and sasl.password");
  }
  return login;
}

}  // namespace moldau::security
