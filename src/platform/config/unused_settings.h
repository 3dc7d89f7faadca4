// Kafka's rules for broker settings that this node stores and does not act on: the sizes of thread
// pools, and how much of a tiered log stays on the disk. What Kafka would not take is not stored
// either, for a later version or another node may act on it. The messages are Kafka's. Pure; any
// loop. Source: DynamicThreadPool.java, DynamicBrokerConfig.scala (4.4).
#pragma once

#include <expected>
#include <string>

#include "config/layers.h"

namespace moldau::config {

// Judges what differs between the layers before a change and after it.
[[nodiscard]] std::expected<void, std::string> check_unused_settings(const Layers& before,
                                                                     const Layers& after);

}  // namespace moldau::config
