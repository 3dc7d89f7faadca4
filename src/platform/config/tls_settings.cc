#include "config/tls_settings.h"

#include <algorithm>

#include "base/text.h"
#include "config/internal/values_reader.h"

namespace moldau::config {

std::optional<NamedValue> listener_value(const Layers& layers, const Listener& listener,
                                         std::string_view key) {
  const std::string own = "listener.name." + base::lower(listener.name) + "." + std::string(key);
  if (const auto value = layers.get(own)) return NamedValue{own, std::string(*value)};
  if (key == "ssl.client.auth" && listener.protocol == SecurityProtocol::kSaslSsl) {
    return std::nullopt;
  }
  if (const auto value = layers.get(key)) return NamedValue{std::string(key), std::string(*value)};
  return std::nullopt;
}

bool is_security_key(std::string_view broker_key) {
  return broker_key.starts_with("ssl.") || broker_key.starts_with("sasl.") ||
         broker_key == "connections.max.reauth.ms" || broker_key == "principal.builder.class";
}

namespace internal {
namespace {

void check_tls_listener(ValuesReader& values, const Layers& layers, const Listener& listener) {
  const auto has = [&](std::string_view key) {
    const auto found = listener_value(layers, listener, key);
    return found && !base::trim(found->value).empty();
  };
  values.require(has("ssl.keystore.location") || has("ssl.keystore.key"), "ssl.keystore.location",
                 "Listener " + listener.name +
                     " uses TLS and has no certificate: set ssl.keystore.location to a PEM, PKCS12 "
                     "or JKS file. `moldau security init` makes one.");
  const auto auth = listener_value(layers, listener, "ssl.client.auth");
  if (!auth || base::trim(auth->value) != "required") return;
  values.require(has("ssl.truststore.location") || has("ssl.truststore.certificates"), auth->name,
                 auth->name + " is required, and listener " + listener.name +
                     " trusts nobody: set ssl.truststore.location to the certificates of those "
                     "who issue the clients' ones.");
}

// Another class would give clients other names than ours do, and so other rights.
void check_principal_builder(ValuesReader& values, const Layers& layers, const Listener& listener) {
  constexpr std::string_view kOurs =
      "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
  const auto builder = listener_value(layers, listener, "principal.builder.class");
  if (!builder || base::trim(builder->value) == kOurs) return;
  values.error(builder->name, builder->name + "=" + builder->value +
                                  " cannot be honoured: this node loads no Java classes. Remove "
                                  "it; ssl.principal.mapping.rules makes names of certificates.");
}

}  // namespace

void read_tls(ValuesReader& values, BrokerConfig& config) {
  NetworkConfig& network = config.network;
  network.http_tls = values.boolean("moldau.http.tls") && (network.http || network.registry);
  network.tls_reload_interval = values.milliseconds("moldau.tls.reload.ms");
  for (const auto* listeners : {&network.broker_listeners, &network.controller_listeners}) {
    for (const Listener& listener : *listeners) {
      if (has_tls(listener.protocol)) check_tls_listener(values, config.layers, listener);
      if (config.access.acls || listener.protocol != SecurityProtocol::kPlaintext) {
        check_principal_builder(values, config.layers, listener);
      }
    }
  }
  if (network.http_tls) check_tls_listener(values, config.layers, http_tls_listener());
  if (config.intake.syslog_tls()) check_tls_listener(values, config.layers, syslog_tls_listener());
}

}  // namespace internal
}  // namespace moldau::config
