// Reads moldau.proxy.protocol, moldau.proxy.trusted and moldau.edge.principals for each listener.
// They count only with the prefix of a listener: each gives away the right to speak for others.
#include "config/relay_settings.h"

#include <algorithm>
#include <string_view>

#include "base/text.h"
#include "config/access_settings.h"
#include "config/internal/values_reader.h"
#include "config/principal.h"

namespace moldau::config::internal {
namespace {

constexpr std::string_view kProxyProtocolKey = "moldau.proxy.protocol";
constexpr std::string_view kProxyTrustedKey = "moldau.proxy.trusted";
constexpr std::string_view kEdgePrincipalsKey = "moldau.edge.principals";

struct OwnValue {
  std::string key;
  std::string text;
};

OwnValue own_value(const BrokerConfig& config, std::string_view name, std::string_view key) {
  OwnValue value{.key = "listener.name." + base::lower(name) + "." + std::string(key), .text = {}};
  const auto found = config.layers.file.find(value.key);
  if (found != config.layers.file.end()) value.text = base::trim(found->second);
  return value;
}

void read_proxy(ValuesReader& values, const BrokerConfig& config, Listener& listener) {
  RelaySettings& relay = listener.relay;
  const OwnValue protocol = own_value(config, listener.name, kProxyProtocolKey);
  const OwnValue trusted = own_value(config, listener.name, kProxyTrustedKey);
  relay.proxy_required = protocol.text == "required";
  if (!relay.proxy_required) return;
  std::string separated = trusted.text;
  std::ranges::replace(separated, ',', ';');
  relay.proxy_trusted = parse_super_users(separated);
  values.require(!relay.proxy_trusted.empty(), protocol.key,
                 protocol.key + "=required needs " + trusted.key +
                     ": the addresses of the load balancers, such as 10.0.0.0/24");
  values.require(listener.name != config.network.inter_broker_listener, protocol.key,
                 "Listener " + listener.name +
                     " cannot require PROXY headers: brokers reach each other through it "
                     "(inter.broker.listener.name). Add a listener for the load balancer.");
}

void read_edges(ValuesReader& values, const BrokerConfig& config, Listener& listener) {
  const OwnValue principals = own_value(config, listener.name, kEdgePrincipalsKey);
  listener.relay.edges = parse_super_users(principals.text);
  for (const std::string& edge : listener.relay.edges) {
    values.require(parse_principal(edge).has_value(), principals.key,
                   "Invalid value " + edge + " for configuration " + principals.key +
                       ": each is a principal such as User:edge, and semicolons separate them");
  }
  values.require(
      listener.relay.edges.empty() || listener.name != config.network.inter_broker_listener,
      principals.key,
      "Listener " + listener.name +
          " cannot take edges: brokers reach each other through it (inter.broker.listener.name). "
          "Add a listener for the edges.");
}

}  // namespace

void read_relays(ValuesReader& values, BrokerConfig& config) {
  for (const std::string_view key : {kProxyProtocolKey, kProxyTrustedKey, kEdgePrincipalsKey}) {
    values.require(!values.is_set(key), key,
                   std::string(key) + " needs the name of a listener: write listener.name.NAME." +
                       std::string(key) + ", with NAME in lower case");
    for (const Listener& listener : config.network.controller_listeners) {
      const OwnValue own = own_value(config, listener.name, key);
      values.require(own.text.empty() || own.text == "off", own.key,
                     own.key + " cannot be honoured: that is a controller listener");
    }
  }
  for (Listener& listener : config.network.broker_listeners) {
    read_proxy(values, config, listener);
    read_edges(values, config, listener);
  }
}

}  // namespace moldau::config::internal
