// Reads moldau.routing, moldau.routing.view and moldau.hide.topic.ids.from for each listener.
#include "config/routing_settings.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "config/internal/values_reader.h"

namespace moldau::config::internal {
namespace {

std::string routing_key_of(const Listener& listener, std::string_view key) {
  return "listener.name." + base::lower(listener.name) + "." + std::string(key);
}

// The listener's own value, else that of all listeners. load() reports one that does not parse.
std::string routing_value(ValuesReader& values, const BrokerConfig& config,
                          const Listener& listener, std::string_view key) {
  const auto own = config.layers.file.find(routing_key_of(listener, key));
  return own == config.layers.file.end() ? values.text(key) : std::string(base::trim(own->second));
}

}  // namespace

void read_routing(ValuesReader& values, BrokerConfig& config) {
  NetworkConfig& network = config.network;
  for (Listener& listener : network.broker_listeners) {
    const std::string own_key = routing_key_of(listener, "moldau.routing");
    const bool any = routing_value(values, config, listener, "moldau.routing") == "any";
    const bool between_brokers = listener.name == network.inter_broker_listener;
    const bool alone = network.broker_listeners.size() == 1;
    const bool named = values.is_set(own_key);
    values.require(!any || !between_brokers || (!named && !alone),
                   named ? own_key : "moldau.routing",
                   "Listener " + listener.name +
                       " cannot have moldau.routing=any: brokers reach each other through it "
                       "(inter.broker.listener.name). Add a listener for the load balancer.");
    listener.routing.routed = any && !between_brokers;
    const std::string view = routing_value(values, config, listener, "moldau.routing.view");
    if (view == "real") listener.routing.view = RoutingView::kReal;
    if (view == "single") listener.routing.view = RoutingView::kSingle;
    listener.routing.hides_topic_ids_from =
        split_list(routing_value(values, config, listener, "moldau.hide.topic.ids.from"));
  }
}

}  // namespace moldau::config::internal
