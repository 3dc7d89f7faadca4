// Draws the layout of a cluster, and turns it into the settings of each node.
#include "sim/scenario/cluster_setup.h"

#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/assert.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {
namespace {

constexpr std::string_view kControllerName = "controller";

void append_to_list(std::string& list, const std::string& item) {
  list += (list.empty() ? "" : ",") + item;
}

std::string host_of_server(const ClusterSetup& setup, std::size_t server) {
  return fmt::format("{}{}", setup.is_broker(server) ? kServerName : kControllerName, server + 1);
}

void draw_voters(ClusterSetup& setup, bool sole_controller, base::Rng& rng) {
  if (sole_controller && rng.chance(1, 3)) {
    setup.first_voter = setup.brokers;
    return;
  }
  setup.voters = kClusterNodesMin;
  if (rng.chance(1, 3)) {
    setup.first_voter = setup.brokers;
  } else if (setup.brokers == kClusterNodesMax && rng.chance(1, 2)) {
    setup.voters = kClusterNodesMax;
  }
}

void set_quorum_properties(config::Properties& properties, const ClusterSetup& setup) {
  std::string list;
  for (std::size_t i = setup.first_voter; setup.is_voter(i); ++i) {
    const std::string id = setup.dynamic_quorum ? "" : fmt::format("{}@", i + 1);
    append_to_list(list, fmt::format("{}{}:{}", id, host_of_server(setup, i), kControllerPort));
  }
  properties.set("controller.quorum.bootstrap.servers", setup.dynamic_quorum ? list : "");
  properties.set("controller.quorum.voters", setup.dynamic_quorum ? "" : list);
}

void set_cluster_properties(config::Properties& properties, const ClusterSetup& setup,
                            base::Rng& rng) {
  properties.set("default.replication.factor", std::to_string(kReplicationFactor));
  properties.set("offsets.topic.replication.factor", std::to_string(kReplicationFactor));
  properties.set("min.insync.replicas", "2");
  if (rng.chance(1, 2)) properties.set("leader.imbalance.check.interval.seconds", "2");
  if (setup.front == Front::kBalancer) {
    properties.set("moldau.routing.view", one_of(rng, {"real", "single"}));
  }
  if (setup.follower_reads) {
    properties.set("replica.selector.class",
                   "org.apache.kafka.common.replica.RackAwareReplicaSelector");
  }
}

// Who acts first differs: the leader that misses a follower, the controller that misses a broker,
// or the voter that misses its leader. A timeout that is set already stays.
void draw_timeouts(config::Properties& properties, base::Rng& rng) {
  const auto draw = [&](const std::string& key, std::initializer_list<int> choices) {
    if (!properties.contains(key)) properties.set(key, std::to_string(one_of(rng, choices)));
  };
  draw("replica.lag.time.max.ms", {1'000, 2'000, 30'000});
  draw("replica.fetch.wait.max.ms", {200, 500, 500});
  draw("broker.session.timeout.ms", {1'000, 1'000, 3'000, 3'000, 9'000});
  draw("broker.heartbeat.interval.ms", {200, 500, 2'000});
  draw("controller.quorum.fetch.timeout.ms", {1'000, 1'500, 1'500, 2'000});
  draw("controller.quorum.election.timeout.ms", {500, 750, 1'000});
  draw("request.timeout.ms", {3'000, 30'000});
}

void draw_disks(ServerSetup& server, base::Rng& rng) {
  for (std::uint64_t more = rng.below(3); more > 0; --more) {
    server.disks.push_back(fmt::format("/disk{}", server.disks.size() + 1));
  }
  const bool metadata_apart = server.disks.size() > 1 && rng.chance(1, 3);
  std::string list;
  for (std::size_t i = metadata_apart ? 1 : 0; i < server.disks.size(); ++i) {
    append_to_list(list, server.disks[i]);
  }
  server.properties.set("log.dirs", list);
  if (metadata_apart) server.properties.set("metadata.log.dir", server.disks.front());
}

void set_identity(config::Properties& properties, const ClusterSetup& setup, std::size_t server) {
  std::string roles = setup.is_broker(server) ? "broker" : "";
  if (setup.is_voter(server)) append_to_list(roles, "controller");
  properties.set("node.id", std::to_string(id_of_server(server).value()));
  properties.set("process.roles", roles);
  if (setup.dynamic_quorum && setup.is_voter(server)) {
    properties.set("controller.quorum.auto.join.enable", "true");
  }
  if (setup.follower_reads && setup.is_broker(server)) {
    properties.set("broker.rack", rack_of_server(server));
  }
}

}  // namespace

base::BrokerId id_of_server(std::size_t server) {
  return base::BrokerId(static_cast<std::int32_t>(server) + 1);
}

std::size_t server_of(base::BrokerId id) { return static_cast<std::size_t>(id.value() - 1); }

std::string rack_of_server(std::size_t server) { return fmt::format("rack{}", server + 1); }

config::BrokerConfig ClusterSetup::config_of(std::size_t server) const {
  config::Properties properties = servers[server].properties;
  std::string bound;
  std::string advertised;
  const auto listen = [&](std::string_view name, int port, std::string_view host, int host_port) {
    append_to_list(bound, fmt::format("{}://:{}", name, port));
    append_to_list(advertised, fmt::format("{}://{}:{}", name, host, host_port));
  };
  const std::string& host = servers[server].host;
  if (is_broker(server)) listen("PLAINTEXT", kServerPort, host, kServerPort);
  if (is_voter(server)) listen("CONTROLLER", kControllerPort, host, kControllerPort);
  if (is_broker(server) && front != Front::kNone) {
    const bool for_edge = front == Front::kEdge;
    listen("PUBLIC", kRoutedPort, for_edge ? host : kBalancerName,
           for_edge ? kRoutedPort : kServerPort);
    properties.set("listener.security.protocol.map",
                   "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PUBLIC:PLAINTEXT");
    if (for_edge) properties.set("listener.name.public.moldau.edge.principals", "User:ANONYMOUS");
    if (!for_edge) properties.set("listener.name.public.moldau.routing", "any");
  }
  properties.set("listeners", bound);
  properties.set("advertised.listeners", advertised);
  return valid_config(properties);
}

void ClusterSetup::add_broker(const std::string& rack) {
  ASSERT(servers.size() == brokers && !is_voter(brokers - 1));
  const std::size_t server = brokers++;
  ServerSetup added = servers.back();
  added.host = host_of_server(*this, server);
  set_identity(added.properties, *this, server);
  added.properties.set("broker.rack", rack);
  servers.push_back(std::move(added));
}

std::string ClusterSetup::describe(std::size_t server) const {
  std::string text = "settings:";
  for (const auto& [key, entry] : servers[server].properties.entries()) {
    if (!entry.value.empty() && !key.contains("listener")) text += " " + key + "=" + entry.value;
  }
  return text;
}

ClusterSetup draw_setup(const ServersOptions& options, base::Rng& rng) {
  ClusterSetup setup{.brokers = options.count,
                     .dynamic_quorum = options.dynamic_quorum,
                     .front = options.front,
                     .acts_large = options.acts_large};
  ServerSetup common{.host = std::string(kServerName),
                     .disks = {std::string(kDataDirectory)},
                     .properties = options.properties};
  if (options.count == 1) {
    setup.servers.push_back(std::move(common));
    return setup;
  }
  ASSERT(options.count >= kClusterNodesMin && options.count <= kClusterNodesMax);
  if (options.racks.empty()) {
    draw_voters(setup, options.sole_controller, rng);
    setup.follower_reads = rng.chance(1, 3);
  } else {
    setup.voters = kClusterNodesMin;
  }
  setup.timeouts_differ = rng.chance(1, 2);
  const bool several_disks = rng.chance(1, 3);
  set_quorum_properties(common.properties, setup);
  set_cluster_properties(common.properties, setup, rng);
  if (!setup.timeouts_differ) draw_timeouts(common.properties, rng);
  for (std::size_t i = 0; setup.is_broker(i) || setup.is_voter(i); ++i) {
    ServerSetup& server = setup.servers.emplace_back(common);
    server.host = host_of_server(setup, i);
    set_identity(server.properties, setup, i);
    if (!options.racks.empty()) server.properties.set("broker.rack", options.racks.at(i));
    draw_timeouts(server.properties, rng);
    if (several_disks && setup.is_broker(i)) draw_disks(server, rng);
  }
  return setup;
}

}  // namespace moldau::sim
