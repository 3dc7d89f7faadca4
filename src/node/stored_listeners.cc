#include "node/stored_listeners.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "config/stored_checks.h"
#include "security/sasl_text.h"

namespace moldau::broker {
namespace {

bool stores_list_without(const config::Layers& layers, std::string_view key,
                         const std::string& start) {
  const auto stored = layers.dynamic_broker.find(key);
  return stored != layers.dynamic_broker.end() &&
         std::ranges::none_of(config::split_list(stored->second), [&](const std::string& entry) {
           return base::lower(entry).starts_with(base::lower(start));
         });
}

}  // namespace

std::vector<config::Listener> unchanged_listeners(const config::NetworkConfig& before,
                                                  const config::Layers& layers) {
  std::vector<config::Listener> kept = before.broker_listeners;
  if (layers.dynamic_broker.empty()) return kept;
  const config::LoadedConfig anew = config::load_anew(layers);
  std::erase_if(kept, [&](const config::Listener& one) {
    if (anew.ok()) return std::ranges::count(anew.config.network.broker_listeners, one) == 0;
    const std::string host = one.host.contains(':') ? "[" + one.host + "]" : one.host;
    return one.name != before.inter_broker_listener &&
           (stores_list_without(layers, "listeners", one.name + "://" + host + ":") ||
            stores_list_without(layers, "listener.security.protocol.map",
                                one.name + ":" + std::string(to_string(one.protocol))));
  });
  return kept;
}

}  // namespace moldau::broker
