// `moldau start --with-registry`, which ./run passes: a schema registry for whoever tries Moldau
// out. Nobody has asked for its port, so a start never fails for it.
#pragma once

#include <cstdint>

#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::cmd {

inline constexpr const char* kRegistryKey = "moldau.registry.listener";
inline constexpr std::uint16_t kRegistryPort = 8081;

// Sets the key, unless the settings have it or the port is taken.
rt::Task<> use_default_registry(rt::Loop* loop, config::BrokerConfig* config);

}  // namespace moldau::cmd
