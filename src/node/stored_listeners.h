// A broker binds the listeners of its file before it knows what the cluster stores for it. Clients
// that wait at one that was removed since must not be served. Pure; any loop.
#pragma once

#include <vector>

#include "config/broker_config.h"

namespace moldau::broker {

// The listeners for clients that the stored settings have neither removed nor changed. If
// those cannot be used, the listener between brokers stays, so that somebody can mend them.
[[nodiscard]] std::vector<config::Listener> unchanged_listeners(const config::NetworkConfig& before,
                                                                const config::Layers& layers);

}  // namespace moldau::broker
