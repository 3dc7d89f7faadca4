#include "cmd/moldau/node/local_nodes.h"

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <limits>
#include <set>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "base/uuid.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/node/child_process.h"
#include "cmd/moldau/node/default_registry.h"
#include "cmd/moldau/node/node_options.h"
#include "cmd/moldau/node/security_files.h"
#include "rt/disk.h"
#include "rt/net.h"
#include "rt/sleep.h"
#include "storage/format.h"

namespace moldau::cmd {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
constexpr std::uint16_t kFirstClientPort = 9092;
constexpr std::uint16_t kFirstHttpPort = 9644;

using Ports = std::vector<std::uint16_t>;
template <class T>
using OrExitCode = std::expected<T, int>;

struct LocalPorts {
  Ports clients;
  Ports controllers;
  Ports brokers;  // of a secured cluster
  Ports http;
  Ports registry;
};

std::unexpected<int> give_up(int code, const std::string& message, std::string_view log = {}) {
  print_error(message, log);
  return std::unexpected(code);
}

std::string node_folder(const LocalClusterOptions& options, int id) {
  return fmt::format("{}/node{}", options.folder, id);
}

bool path_exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

// How many nodes the folder has; 0 when a new cluster may be created there.
OrExitCode<int> count_local_nodes(const LocalClusterOptions& options) {
  if (path_exists(options.folder + "/meta.properties")) {
    return give_up(kExitUsage, options.folder +
                                   " is the data directory of a single node; name another "
                                   "folder with --data-dir");
  }
  int count = 0;
  for (int id = 1; id <= kLocalNodesMax; ++id) {
    if (path_exists(node_folder(options, id))) count = id;
  }
  if (count == 0 || count == options.nodes) return count;
  return give_up(kExitUsage, fmt::format("{0} holds a cluster of {1}, not of {2}; start it with "
                                         "--cluster {1}, or name another folder with --data-dir",
                                         options.folder, count, options.nodes));
}

rt::Task<OrExitCode<Ports>> free_ports(rt::Loop* loop, int first, int count) {
  Ports ports;
  for (int port = first; port <= std::numeric_limits<std::uint16_t>::max(); ++port) {
    const rt::Endpoint endpoint{.host = kLoopback, .port = static_cast<std::uint16_t>(port)};
    if (co_await loop->net().listen(endpoint)) ports.push_back(endpoint.port);
    if (std::ssize(ports) == count) co_return ports;
  }
  co_return give_up(kExitFailed, fmt::format("there are not enough free ports from {} up; name a "
                                             "lower first port with --port",
                                             first));
}

rt::Task<OrExitCode<LocalPorts>> pick_ports(rt::Loop* loop, const LocalClusterOptions* options) {
  const int count = options->nodes;
  LocalPorts ports;
  ports.clients =
      CO_TRY(co_await free_ports(loop, options->first_port.value_or(kFirstClientPort), count));
  ports.controllers = CO_TRY(co_await free_ports(loop, ports.clients.back() + 1, count));
  int next = ports.controllers.back() + 1;
  if (options->secure) {
    ports.brokers = CO_TRY(co_await free_ports(loop, next, count));
    next = ports.brokers.back() + 1;
  }
  const int first_http = options->first_port ? next : std::max<int>(next, kFirstHttpPort);
  ports.http = CO_TRY(co_await free_ports(loop, first_http, count));
  if (options->registry) {
    const int first = options->first_port ? ports.http.back() + 1 : kRegistryPort;
    ports.registry = CO_TRY(co_await free_ports(loop, first, count));
  }
  co_return ports;
}

std::string local_properties(const LocalClusterOptions& options, const LocalPorts& ports, int id,
                             const SecurityFolder& security) {
  std::string quorum;
  for (const std::uint16_t port : ports.controllers) {
    base::append_listed(quorum, fmt::format("{}:{}", kLoopback, port), ",");
  }
  const auto index = static_cast<std::size_t>(id - 1);
  config::Properties properties;
  properties.set("process.roles", "broker,controller");
  properties.set("node.id", std::to_string(id));
  properties.set("listeners", fmt::format("PLAINTEXT://{0}:{1},CONTROLLER://{0}:{2}", kLoopback,
                                          ports.clients[index], ports.controllers[index]));
  properties.set("controller.listener.names", "CONTROLLER");
  properties.set("controller.quorum.bootstrap.servers", quorum);
  // A node whose directory was emptied becomes a voter again by itself.
  properties.set("controller.quorum.auto.join.enable", "true");
  properties.set("moldau.http.listener", fmt::format("{}:{}", kLoopback, ports.http[index]));
  if (options.registry) {
    properties.set(kRegistryKey, fmt::format("{}:{}", kLoopback, ports.registry[index]));
  }
  std::error_code ignored;
  properties.set("log.dirs",
                 std::filesystem::absolute(node_folder(options, id) + "/data", ignored).string());
  if (options.secure) {
    properties.set(
        "listeners",
        fmt::format("CLIENTS://{0}:{1},INTERNAL://{0}:{2},CONTROLLER://{0}:{3}", kLoopback,
                    ports.clients[index], ports.brokers[index], ports.controllers[index]));
    add_security_settings(properties, security, id);
  }
  return properties.to_text("Written once by `moldau start --cluster`, and read at every start.");
}

OrExitCode<SecurityFolder> write_local_security(const LocalClusterOptions& options,
                                                const LocalPorts& ports) {
  if (!options.secure) return SecurityFolder();
  SecurityOrder order;
  order.folder = options.security_folder();
  for (const std::uint16_t port : ports.clients) {
    order.hosts.push_back({kLoopback, "localhost"});
    base::append_listed(order.bootstrap, fmt::format("{}:{}", kLoopback, port), ",");
  }
  // An attempt that failed may have left one with other ports.
  std::error_code ignored;
  std::filesystem::remove(order.folder + "/admin.properties", ignored);
  auto written = write_security_folder(order);
  if (!written) return give_up(kExitFailed, written.error());
  return std::move(*written);
}

rt::Task<OrExitCode<void>> write_local_nodes(rt::Loop* loop, const LocalClusterOptions* options) {
  const LocalPorts ports = CO_TRY(co_await pick_ports(loop, options));
  const SecurityFolder security = CO_TRY(write_local_security(*options, ports));
  for (int id = 1; id <= options->nodes; ++id) {
    const std::string folder = node_folder(*options, id);
    const std::string text = local_properties(*options, ports, id, security);
    auto written = co_await loop->disk().make_directories(folder);
    if (written && options->secure) {
      const auto kept = write_private_file(folder + "/server.properties", text);
      if (!kept) co_return give_up(kExitFailed, kept.error());
    } else if (written) {
      written =
          co_await rt::write_file_atomically(loop->disk(), folder + "/server.properties",
                                             base::SharedBytes::copy_of(base::as_bytes(text)));
    }
    if (written) continue;
    co_return give_up(kExitFailed, "cannot write " + folder + ": " + written.error().to_string());
  }
  co_return {};
}

OrExitCode<LocalNode> load_local_node(const LocalClusterOptions& options, int id) {
  LocalNode node{.folder = node_folder(options, id)};
  NodeOptions settings;
  settings.config_file = node.folder + "/server.properties";
  settings.data_dir = node.folder + "/data";  // The user may have moved the folder.
  settings.overrides = options.overrides;
  node.config = TRY(settings.load()).config;
  // All nodes must see one store, and the default lies beside each node's own data.
  if (!node.config.layers.is_set("moldau.tier.url")) {
    std::error_code ignored;
    const auto store = std::filesystem::absolute(options.folder + "/tier", ignored);
    const std::string url = "file://" + store.string();
    node.config.layers.file["moldau.tier.url"] = url;
    settings.overrides.push_back("moldau.tier.url=" + url);
  }
  node.settings_arguments = {"--config", settings.config_file, "--data-dir", settings.data_dir};
  for (const std::string& pair : settings.overrides) {
    node.settings_arguments.insert(node.settings_arguments.end(), {"--override", pair});
  }
  return node;
}

std::vector<rt::Endpoint> listeners_of(const LocalNode& node) {
  const config::NetworkConfig& network = node.config.network;
  std::vector<rt::Endpoint> endpoints;
  for (const auto* listeners : {&network.broker_listeners, &network.controller_listeners}) {
    for (const config::Listener& listener : *listeners) {
      endpoints.push_back({.host = listener.host, .port = listener.port});
    }
  }
  if (network.http) endpoints.push_back({.host = network.http->host, .port = network.http->port});
  return endpoints;
}

// Overrides and environment variables go to every node, and some keys must differ between nodes.
OrExitCode<void> check_distinct(const std::vector<LocalNode>& nodes) {
  std::set<std::string> seen;
  for (const LocalNode& node : nodes) {
    if (!node.config.combined()) {
      return give_up(kExitUsage, "--cluster runs combined nodes; do not set process.roles");
    }
    std::set<std::string> own{fmt::format("node.id {}", node.config.node_id.value()),
                              "directory " + node.config.metadata_log.dir};
    for (const std::string& directory : node.config.log.dirs) own.insert("directory " + directory);
    for (const rt::Endpoint& endpoint : listeners_of(node)) {
      own.insert("listener " + endpoint.to_string());
    }
    for (const config::Listener& listener : node.config.network.advertised_broker_listeners) {
      own.insert("listener " + rt::Endpoint{listener.host, listener.port}.to_string());
    }
    if (const auto& registry = node.config.network.registry) {
      own.insert("listener " + rt::Endpoint{registry->host, registry->port}.to_string());
    }
    for (const std::string& value : own) {
      if (seen.insert(value).second) continue;
      return give_up(kExitUsage, "two nodes would have the " + value +
                                     "; --override and KAFKA_* variables apply to every node, so "
                                     "set such a key in each node's server.properties");
    }
  }
  return {};
}

OrExitCode<std::vector<LocalNode>> load_local_nodes(const LocalClusterOptions& options) {
  std::vector<LocalNode> nodes;
  for (int id = 1; id <= options.nodes; ++id) nodes.push_back(TRY(load_local_node(options, id)));
  TRY(check_distinct(nodes));
  return nodes;
}

rt::Task<OrExitCode<void>> check_ports(rt::Loop* loop, const LocalNode* node) {
  for (const rt::Endpoint& endpoint : listeners_of(*node)) {
    const auto listener = co_await loop->net().listen(endpoint);
    if (listener) continue;
    co_return give_up(kExitFailed,
                      fmt::format("{} cannot listen on {}: {}; is this cluster running already? "
                                  "Its ports are in {}/server.properties",
                                  node->name(), endpoint.to_string(), listener.error().to_string(),
                                  node->folder));
  }
  co_return {};
}

// Many programs like the port 8081, and the cluster is of use without it.
rt::Task<> do_without_taken_registry_port(rt::Loop* loop, LocalNode* node) {
  std::optional<config::HostPort>& registry = node->config.network.registry;
  if (!registry) co_return;
  const rt::Endpoint endpoint{.host = registry->host, .port = registry->port};
  if (co_await loop->net().listen(endpoint)) co_return;
  print_error(
      fmt::format("{} goes on without its registry listener: {} is taken; change {} in "
                  "{}/server.properties",
                  node->name(), endpoint.to_string(), kRegistryKey, node->folder));
  registry.reset();
  node->settings_arguments.insert(node->settings_arguments.end(),
                                  {"--override", std::string(kRegistryKey) + "="});
}

rt::Task<OrExitCode<void>> format_local_node(rt::Loop* loop, const LocalNode* node,
                                             std::vector<std::string> options) {
  std::vector<std::string> arguments{"storage", "format", "--ignore-formatted"};
  std::ranges::copy(options, std::back_inserter(arguments));
  std::ranges::copy(node->settings_arguments, std::back_inserter(arguments));
  auto process = ChildProcess::start(std::move(arguments), node->log());
  if (!process) co_return give_up(kExitFailed, process.error());
  for (;;) {
    co_await rt::sleep_for(*loop, std::chrono::milliseconds(5));
    const auto status = process->poll();
    if (!status) continue;
    if (status->success()) co_return {};
    co_return give_up(kExitFailed, "cannot format " + node->name() + ":", node->log_tail());
  }
}

std::string initial_controllers(const std::vector<LocalNode>& nodes, base::Rng& rng) {
  std::string voters;
  for (const LocalNode& node : nodes) {
    const config::Listener& listener = node.config.network.controller_listeners.front();
    const rt::Endpoint endpoint{.host = listener.host.empty() ? kLoopback : listener.host,
                                .port = listener.port};
    const std::string voter =
        fmt::format("{}@{}:{}", node.config.node_id.value(), endpoint.to_string(),
                    base::Uuid::random(rng).to_string());
    base::append_listed(voters, voter, ",");
  }
  return "--initial-controllers=" + voters;
}

// Only a cluster without any formatted node founds a quorum. A node whose directory was emptied has
// forgotten its votes, so it joins the others as a new controller.
rt::Task<OrExitCode<void>> format_local_nodes(rt::Loop* loop, const std::vector<LocalNode>* nodes,
                                              std::string wanted_id) {
  std::string cluster_id;
  std::vector<const LocalNode*> empty;
  for (const LocalNode& node : *nodes) {
    const auto read =
        co_await storage::read_meta_properties(loop->disk(), node.config.metadata_log.dir);
    if (!read) co_return give_up(kExitFailed, read.error().message);
    const std::optional<storage::MetaProperties>& meta = *read;
    if (!meta) empty.push_back(&node);
    if (meta && cluster_id.empty()) cluster_id = meta->cluster_id.value_or("");
  }
  if (cluster_id.empty()) cluster_id = wanted_id;
  if (cluster_id.empty()) cluster_id = base::Uuid::random(loop->rng()).to_string();
  if (!wanted_id.empty() && wanted_id != cluster_id) {
    co_return give_up(kExitUsage, "this cluster has the id " + cluster_id + ", not " + wanted_id +
                                      "; leave out --cluster-id and CLUSTER_ID, or name another "
                                      "folder with --data-dir");
  }
  std::vector<std::string> options{"--cluster-id=" + cluster_id};
  if (nodes->front().config.quorum.voters.empty()) {
    options.push_back(empty.size() == nodes->size() ? initial_controllers(*nodes, loop->rng())
                                                    : "--no-initial-controllers");
  }
  for (const LocalNode* node : empty) CO_TRY(co_await format_local_node(loop, node, options));
  co_return {};
}

}  // namespace

rt::Endpoint LocalNode::address() const {
  const config::Listener& listener = config.network.advertised_broker_listeners.front();
  return {.host = listener.host.empty() ? kLoopback : listener.host, .port = listener.port};
}

std::string LocalNode::log_tail() const {
  constexpr std::size_t kLines = 5;
  std::ifstream file(log());
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > kLines) lines.pop_front();
  }
  std::string text;
  for (const std::string& line : lines) text += (text.empty() ? "  " : "\n  ") + line;
  return text;
}

rt::Task<std::expected<std::vector<LocalNode>, int>> prepare_local_nodes(
    rt::Loop* loop, LocalClusterOptions options) {
  const bool is_new = CO_TRY(count_local_nodes(options)) == 0;
  OrExitCode<void> written;
  if (is_new) written = co_await write_local_nodes(loop, &options);
  auto loaded = written ? load_local_nodes(options) : std::unexpected(written.error());
  for (int id = 1; !loaded && is_new && id <= options.nodes; ++id) {
    // These folders did not exist before, and a wrong command line changes nothing.
    static_cast<void>(co_await loop->disk().remove_tree(node_folder(options, id)));
  }
  std::vector<LocalNode> nodes = CO_TRY(std::move(loaded));
  if (options.secure && !nodes.front().config.access.acls) {
    co_return give_up(
        kExitUsage,
        options.folder +
            " holds an open cluster, and --secure makes a new one; name "
            "another folder with --data-dir, or see `moldau help docs/operating/security.md`");
  }
  for (const LocalNode& node : nodes) CO_TRY(co_await check_ports(loop, &node));
  for (LocalNode& node : nodes) co_await do_without_taken_registry_port(loop, &node);
  CO_TRY(co_await format_local_nodes(loop, &nodes, options.cluster_id));
  co_return nodes;
}

}  // namespace moldau::cmd
