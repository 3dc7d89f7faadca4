#include "node/start_check.h"

#include <array>

#include "base/result.h"
#include "client/provider_fetch.h"
#include "node/format_node.h"
#include "node/node_security.h"
#include "objects/stores.h"
#include "server/logins.h"
#include "server/proxy_gate.h"

namespace moldau::broker {
namespace {

rt::Task<std::expected<void, std::string>> check_listeners(rt::Loop* loop,
                                                           const config::BrokerConfig* config) {
  NodeSecurity security(*loop, *config);
  CO_TRY(co_await security.http());
  CO_TRY(co_await security.syslog());
  CO_TRY(co_await security.load());
  const config::NetworkConfig* network = &config->network;
  for (const auto* listeners : {&network->controller_listeners, &network->broker_listeners}) {
    for (const config::Listener& listener : *listeners) {
      ListenerInfo info;
      info.name = listener.name;
      info.protocol = listener.protocol;
      info.relay = listener.relay;
      CO_TRY(co_await security.secure(&info));
      CO_TRY(trusted_balancers(info));
    }
  }
  co_return {};
}

}  // namespace

rt::Task<std::expected<void, std::string>> check_start(rt::Loop* loop,
                                                       const config::BrokerConfig* config) {
  const std::array loops{loop};
  CO_TRY(co_await check_new_directories(loop, config));
  const objects::Stores stores(loops, *config);
  CO_TRY(co_await stores.check_settings());
  CO_TRY(co_await check_listeners(loop, config));
  Logins logins({.loops = loops, .config = config, .fetch = &client::fetch_from_provider});
  const auto loaded = co_await logins.load();
  co_await logins.stop();
  CO_TRY(loaded);
  CO_TRY(logins.towards_controllers());
  CO_TRY(logins.towards_brokers());
  co_return {};
}

}  // namespace moldau::broker
