// Takes an edge's own keys out of its file, and has a node's checks look at the others.
#include "edge/edge_settings.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "base/number_text.h"
#include "base/text.h"
#include "config/memory_budget.h"
#include "config/mistakes.h"
#include "config/table.h"
#include "config/value.h"
#include "tunnel/tunnel.h"

namespace moldau::edge {
namespace {

using Problems = std::vector<config::Problem>;

constexpr std::string_view kClusterPrefix = "cluster.";
constexpr std::string_view kServersKey = "cluster.bootstrap.servers";
constexpr std::string_view kProtocolMapKey = "listener.security.protocol.map";

// How a node's keys begin that an edge acts on, also behind the prefix of a listener.
constexpr std::array<std::string_view, 20> kNodeKeyStarts = {"listeners",
                                                             "advertised.listeners",
                                                             kProtocolMapKey,
                                                             "ssl.",
                                                             "sasl.",
                                                             "connection.failed.",
                                                             "connections.max.",
                                                             "max.connection",
                                                             "socket.",
                                                             "config.providers",
                                                             "moldau.answer.bytes",
                                                             "moldau.memory.limit.bytes",
                                                             "queued.max.request.bytes",
                                                             "moldau.hide.topic.ids.from",
                                                             "moldau.proxy.",
                                                             "moldau.sasl.",
                                                             "moldau.ssl.",
                                                             "moldau.tls.",
                                                             "moldau.log.format",
                                                             "moldau.http.listener"};

void refuse_key(Problems& problems, const config::Properties& file, std::string_view key,
                std::string message) {
  const auto found = file.entries().find(key);
  problems.push_back({.kind = config::Problem::Kind::kError,
                      .key = std::string(key),
                      .message = std::move(message),
                      .line = found == file.entries().end() ? 0 : found->second.line});
}

std::optional<rt::Endpoint> server_of(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || text.contains('/')) return std::nullopt;
  const auto port = base::parse_integer<std::size_t>(text.substr(colon + 1), 1, UINT16_MAX);
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!port || host.empty()) return std::nullopt;
  return rt::Endpoint{.host = std::string(host), .port = static_cast<std::uint16_t>(*port)};
}

// Removes its keys from `file`.
UplinkSettings take_uplinks(config::Properties& file, Problems& problems) {
  UplinkSettings uplinks;
  const auto take_number = [&](std::string_view key, std::size_t least, std::size_t most,
                               std::size_t unset) {
    const std::optional<std::string_view> text = file.get(key);
    const auto number =
        text ? base::parse_integer<std::size_t>(base::trim(*text), least, most) : unset;
    if (!number) {
      refuse_key(problems, file, key,
                 std::string(key) + " has to be a whole number from " + std::to_string(least) +
                     " to " + std::to_string(most));
    }
    file.erase(key);
    return number.value_or(unset);
  };
  uplinks.tunnels = take_number("moldau.edge.links", 1, kUplinksMax, uplinks.tunnels);
  uplinks.tunnel_clients =
      take_number("moldau.edge.link.clients", 1, tunnel::kTunnelStreamsMax, uplinks.tunnel_clients);
  uplinks.cache_bytes = static_cast<std::uint32_t>(
      take_number("moldau.edge.cache.bytes", 0, tunnel::kRingBytesMax, uplinks.cache_bytes));
  const std::vector<std::string> servers = config::split_list(file.get(kServersKey).value_or(""));
  for (const std::string& text : servers) {
    if (auto server = server_of(text)) uplinks.servers.push_back(std::move(*server));
  }
  if (servers.empty() || uplinks.servers.size() < servers.size()) {
    refuse_key(problems, file, kServersKey,
               std::string(kServersKey) +
                   " has to name the brokers' listener for edges, as host:port,host:port");
  }
  for (const auto all = file.entries(); const auto& [key, property] : all) {
    if (!key.starts_with(kClusterPrefix)) continue;
    const std::string_view own = std::string_view(key).substr(kClusterPrefix.size());
    if (own == "id") {
      uplinks.cluster_id = base::trim(property.value);
    } else if (own == "security.protocol" || own.starts_with("ssl.") || own.starts_with("sasl.")) {
      uplinks.client.set(own, property.value, property.line);
    } else if (key != kServersKey) {
      refuse_key(problems, file, key,
                 key + " is unknown; behind \"cluster.\" an edge takes bootstrap.servers, id, " +
                     "security.protocol, ssl.* and sasl.*");
    }
    file.erase(key);
  }
  return uplinks;
}

void check_node_keys(const config::Properties& file, Problems& problems) {
  for (const auto& [name, property] : file.entries()) {
    const auto split = config::split_listener_key(name);
    const std::string_view key = split ? split->key : name;
    if (std::ranges::none_of(kNodeKeyStarts,
                             [key](auto start) { return key.starts_with(start); })) {
      refuse_key(problems, file, name, name + " is not a setting of an edge; remove it");
    }
  }
  if (base::trim(file.get("listeners").value_or("")).empty()) {
    refuse_key(problems, file, "listeners",
               "listeners has to say where clients connect, such as SASL_SSL://:9093");
  }
}

// A node's checks want a place in a cluster: these keys make one up, which nothing connects to.
config::Properties as_node_file(config::Properties file) {
  const auto append = [&file](std::string_view key, std::string_view unset, std::string_view more) {
    const auto found = file.entries().find(key);
    const int line = found == file.entries().end() ? 0 : found->second.line;
    file.set(key, std::string(base::trim(file.get(key).value_or(unset))).append(more), line);
  };
  append(kProtocolMapKey,
         "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
         ",NO_BROKERS:PLAINTEXT,NO_CONTROLLERS:PLAINTEXT");
  append("listeners", "", ",NO_BROKERS://localhost:1");
  if (file.contains("advertised.listeners")) {
    append("advertised.listeners", "", ",NO_BROKERS://localhost:1");
  }
  append("moldau.http.listener", "", "");
  file.set("process.roles", "broker");
  file.set("node.id", "0");
  file.set("inter.broker.listener.name", "NO_BROKERS");
  file.set("controller.listener.names", "NO_CONTROLLERS");
  file.set("controller.quorum.bootstrap.servers", "localhost:2");
  file.set("moldau.audit.enable", "false");
  file.set("moldau.routing", "any");
  return file;
}

}  // namespace

std::expected<EdgeSettings, Problems> edge_settings_of(const config::Properties& file,
                                                       std::optional<std::int64_t> memory_limit) {
  Problems problems;
  for (const auto& [name, property] : file.entries()) {
    const std::size_t own = name.starts_with(kClusterPrefix) ? kClusterPrefix.size() : 0;
    auto mistake = config::key_mistake(name.substr(own), property.value);
    if (mistake) refuse_key(problems, file, name, std::move(*mistake));
  }
  if (!problems.empty()) return std::unexpected(std::move(problems));
  config::Properties rest = file;
  UplinkSettings uplinks = take_uplinks(rest, problems);
  check_node_keys(rest, problems);
  if (!problems.empty()) return std::unexpected(std::move(problems));
  config::LoadedConfig loaded = config::load(as_node_file(std::move(rest)));
  if (!loaded.ok()) return std::unexpected(std::move(loaded.problems));
  loaded.config.network.broker_listeners.pop_back();
  config::apply_edge_memory_budget(loaded.config, memory_limit);
  if (!file.contains("moldau.edge.cache.bytes")) {
    const auto tunnels = static_cast<std::int64_t>(uplinks.tunnels);
    const std::int64_t all = config::limit_for(loaded.config.layers, config::MemoryUse::kTailCache,
                                               uplinks.cache_bytes * tunnels);
    uplinks.cache_bytes = static_cast<std::uint32_t>(all / tunnels);
  }
  return EdgeSettings{.clients = std::move(loaded.config),
                      .uplinks = std::move(uplinks),
                      .warnings = std::move(loaded.problems)};
}

}  // namespace moldau::edge
