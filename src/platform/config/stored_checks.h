// Whether what a client wants to store in the cluster may be stored: for brokers, groups and
// subscriptions to client metrics (topics: topic_config.h). All functions but one judge the outcome
// of a change, not the change. Messages are in Kafka's form, for the client to show. Pure; any
// loop. Source: DynamicBrokerConfig, GroupConfig, ClientMetricsConfigs (4.4).
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "config/layers.h"
#include "config/value.h"

namespace moldau::config {

// What holds for any broker: names that may change while it runs, values of their type, and for all
// brokers ("") only what need not differ between them.
[[nodiscard]] std::expected<void, std::string> check_dynamic_broker(const Values& values,
                                                                    bool for_all_brokers);

// Why a node does not act on a broker setting of that name which the cluster stores, as a clause;
// nothing when it does.
[[nodiscard]] std::optional<std::string_view> no_stored_effect(std::string_view name);

// Whether the node with these layers, the change included, would start with them, and somebody
// could take the change back. `set` is what the client sets now; what is stored already may come
// from another Kafka.
[[nodiscard]] std::expected<void, std::string> check_running_node(const Layers& layers,
                                                                  const Values& set);

// Kafka lets a running node go to half or double its cleaners at most, and wants more than 1 MiB
// for the keys of each; the one function that also looks at what is in force before the change.
[[nodiscard]] std::expected<void, std::string> check_cleaners(const Layers& before,
                                                              const Layers& after);

// The part of check_group() that judges each value by itself, against the node's bounds.
[[nodiscard]] std::expected<void, std::string> check_group_bounds(const Layers& broker,
                                                                  const Values& values);
[[nodiscard]] std::expected<void, std::string> check_group(const Layers& broker,
                                                           const Values& values);

// Kafka answers some of these mistakes with INVALID_REQUEST, the others with INVALID_CONFIG.
struct MetricsRefusal {
  std::string message;
  bool invalid_request = false;
};
[[nodiscard]] std::expected<void, MetricsRefusal> check_client_metrics(const Values& values);

}  // namespace moldau::config
