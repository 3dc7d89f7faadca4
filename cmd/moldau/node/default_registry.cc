#include "cmd/moldau/node/default_registry.h"

#include <algorithm>

#include "rt/net.h"

namespace moldau::cmd {
namespace {

bool has_listener_on(const config::BrokerConfig& config, std::uint16_t port) {
  const auto there = [port](const auto& listener) { return listener.port == port; };
  const config::NetworkConfig& network = config.network;
  return std::ranges::any_of(network.broker_listeners, there) ||
         std::ranges::any_of(network.controller_listeners, there) ||
         std::ranges::any_of(config.intake.syslog_listeners, there) ||
         (network.http && there(*network.http));
}

}  // namespace

// What has the port is most often another registry. Then ours stays off altogether, because it
// would keep that one from writing _schemas.
rt::Task<> use_default_registry(rt::Loop* loop, config::BrokerConfig* config) {
  if (!config->is_broker || !config->network.http || config->layers.file.contains(kRegistryKey)) {
    co_return;
  }
  const rt::Endpoint endpoint{.host = "127.0.0.1", .port = kRegistryPort};
  if (has_listener_on(*config, kRegistryPort) || !co_await loop->net().listen(endpoint)) {
    LOG_WARN(loop->log(), "server",
             "going on without a schema registry: {address} is taken; set "
             "moldau.registry.listener to another address, or empty for none",
             endpoint.to_string());
    co_return;
  }
  config->network.registry = {.host = endpoint.host, .port = endpoint.port};
  config->layers.file[kRegistryKey] = endpoint.to_string();
}

}  // namespace moldau::cmd
