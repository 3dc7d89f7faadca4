// Which ssl.* values are in force for a listener, and which of them stop a start. The stores
// themselves are opened by the node. Pure; any loop. Source: ChannelBuilders.java (4.4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "config/broker_config.h"

namespace moldau::config {

// Returns a Listener that stands for the HTTP listener when ssl.* keys are looked up, such as
// listener.name.http.ssl.keystore.location.
[[nodiscard]] inline Listener http_tls_listener() {
  return {.name = "HTTP", .protocol = SecurityProtocol::kSaslSsl, .host = {}, .port = 0};
}

// Like http_tls_listener(), for the tls:// listeners of syslog. These follow ssl.client.auth as SSL
// listeners do.
[[nodiscard]] inline Listener syslog_tls_listener() {
  return {.name = "SYSLOG", .protocol = SecurityProtocol::kSsl, .host = {}, .port = 0};
}

[[nodiscard]] constexpr bool has_tls(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::kSsl || protocol == SecurityProtocol::kSaslSsl;
}

struct NamedValue {
  std::string name;  // the key as it is written, with the listener's prefix if it has one
  std::string value;
};

// Returns the listener's own value of `key`, else the value for all listeners, else the default. As
// in Kafka, a SASL_SSL listener asks for client certificates only if the key has its own prefix.
[[nodiscard]] std::optional<NamedValue> listener_value(const Layers& layers,
                                                       const Listener& listener,
                                                       std::string_view key);

// Reports whether each listener with TLS or SASL may have its own value of the key.
[[nodiscard]] bool is_security_key(std::string_view broker_key);

}  // namespace moldau::config
