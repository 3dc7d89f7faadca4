// A broker binds the listeners of its configuration file before it knows its dynamic settings.
// Clients that wait at a listener which those settings have removed must not be served. The
// function is pure, and runs on any loop.
#pragma once

#include <vector>

#include "config/broker_config.h"

namespace moldau::broker {

// Returns the client listeners of `before` that the dynamic settings have neither removed nor
// changed. If those settings are invalid, the inter-broker listener is kept, so that an operator
// can correct them.
[[nodiscard]] std::vector<config::Listener> unchanged_listeners(const config::NetworkConfig& before,
                                                                const config::Layers& layers);

}  // namespace moldau::broker
