// The properties file of an edge. Towards its clients an edge has a node's keys; with the prefix
// "cluster." it has those of a Java client, for its tunnels. Values; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "config/properties.h"
#include "rt/net.h"

namespace moldau::edge {

inline constexpr std::size_t kUplinksMax = 16;

struct UplinkSettings {
  std::vector<rt::Endpoint> servers;
  std::string cluster_id;     // empty: that of the first broker that takes a tunnel
  config::Properties client;  // the keys with the prefix "cluster.", without it
  std::size_t tunnels = 2;
  std::size_t tunnel_clients = 1000;
  std::uint32_t cache_bytes = std::uint32_t{64} << 20;
};

struct EdgeSettings {
  config::BrokerConfig clients;  // only the network, and the layers for ssl.* and sasl.*, count
  UplinkSettings uplinks;
  std::vector<config::Problem> warnings;
};

// `memory_limit` is that of the cgroup.
[[nodiscard]] std::expected<EdgeSettings, std::vector<config::Problem>> edge_settings_of(
    const config::Properties& file, std::optional<std::int64_t> memory_limit = std::nullopt);

}  // namespace moldau::edge
