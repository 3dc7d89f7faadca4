// The scripts of the scenarios one-address and edge.
#include "sim/scenario/one_address.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/cluster_world.h"
#include "sim/scenario/consumer_protocol.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/transfers.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

WorldOptions behind(Front front, WorldOptions options) {
  options.front = front;
  return options;
}

WorldReport run_groups_behind(Front front, WorldOptions options) {
  options.nodes = std::max(options.nodes, kClusterNodesMin);
  return run_consumer_protocol(behind(front, std::move(options)));
}

// Shorter or longer than a link may be silent.
base::Duration draw_stall(base::Rng& rng) {
  return up_to(rng, one_of<base::Duration>(rng, {400ms, 3s, 9s}));
}

// What an entry has relayed arrives late, when its client has long sent it again elsewhere.
bool stall_a_link(ClusterWorld& world) {
  Servers& servers = world.servers();
  base::Rng& rng = world.rng();
  const std::size_t leader = world.any_leader();
  const Node& target = servers.machine(leader);
  const Node& entry =
      servers.machine((leader + 1 + rng.below(servers.brokers() - 1)) % servers.brokers());
  world.note("the link between " + entry.name() + " and " + target.name() + " stalls");
  Simulation& net = servers.world();
  if (rng.chance(1, 2)) {
    net.cut(entry, target);
  } else {
    net.clog(entry, target, up_to(rng, 1s));
  }
  const bool well = world.trial().run_for(draw_stall(rng));
  if (rng.chance(1, 2)) net.reset_connections(entry, target);
  net.clog(entry, target, base::Duration(0));
  return well;
}

bool isolate_an_entry(ClusterWorld& world) {
  world.isolate({world.any_leader()});
  return world.trial().run_for(draw_stall(world.rng()));
}

bool kill_an_entry(ClusterWorld& world) {
  world.crash(world.any_leader(), power_or_process(world.rng()));
  return world.trial().run_for(draw_stall(world.rng()));
}

bool stop_an_entry(ClusterWorld& world) {
  world.trial().stop(world.any_leader());
  return world.run_up_to(1s);
}

// Where the cluster has another node, the leader is replaced by it.
bool move_a_leader(ClusterWorld& world) {
  const base::TopicPartition partition = world.any_partition();
  const metadata::Partition now = world.registration(partition);
  if (now.reassigning()) return stop_an_entry(world);
  std::vector<base::BrokerId> replicas = now.replicas.to_vector();
  for (std::size_t i = 0; i < world.servers().brokers(); ++i) {
    if (std::ranges::count(replicas, id_of_server(i)) > 0) continue;
    std::ranges::replace(replicas, now.leader, id_of_server(i));
    return reassign(world, partition, replicas) && world.run_up_to(1s);
  }
  return stop_an_entry(world);
}

bool one_address_script(ClusterWorld& world) {
  base::Rng& rng = world.rng();
  for (std::uint64_t left = 4 + rng.below(3); left > 0; --left) {
    const auto trouble =
        one_of<ClusterWorld::Script>(rng, {stall_a_link, stall_a_link, isolate_an_entry,
                                           kill_an_entry, stop_an_entry, move_a_leader});
    if (!trouble(world)) return false;
    if (rng.chance(1, 3) && !stall_a_link(world)) return false;
    if (!world.heal()) return false;
  }
  return true;
}

// The edge's clients give up and send again, while their first requests are still on the way.
bool stall_a_tunnel(ClusterWorld& world) {
  Simulation& net = world.servers().world();
  const Node& edge = world.trial().edge()->machine();
  base::Rng& rng = world.rng();
  for (std::size_t i = 0; i < world.servers().brokers(); ++i) {
    if (rng.chance(1, 3)) continue;
    const Node& server = world.servers().machine(i);
    world.note("the way between the edge and " + server.name() + " stalls");
    net.cut(edge, server);
    if (!world.trial().run_for(draw_stall(rng))) return false;
    if (rng.chance(1, 2)) net.reset_connections(edge, server);
  }
  for (const Node* server : world.servers().machines()) net.heal(edge, *server);
  return true;
}

bool kill_the_edge(ClusterWorld& world) {
  world.note("the edge is killed");
  world.trial().mark("edge killed");
  world.trial().edge()->crash();
  const bool well = world.run_up_to(1s);
  world.trial().edge()->restart();
  return well;
}

bool edge_script(ClusterWorld& world) {
  base::Rng& rng = world.rng();
  for (std::uint64_t left = 4 + rng.below(3); left > 0; --left) {
    const auto trouble = one_of<ClusterWorld::Script>(
        rng, {stall_a_tunnel, stall_a_tunnel, kill_the_edge, stall_a_link, isolate_an_entry,
              kill_an_entry, stop_an_entry, move_a_leader});
    if (!trouble(world) || !world.heal()) return false;
  }
  return true;
}

}  // namespace

WorldReport run_one_address(const WorldOptions& options) {
  return ClusterWorld(behind(Front::kBalancer, options)).run(one_address_script);
}

WorldReport run_one_address_groups(const WorldOptions& options) {
  return run_groups_behind(Front::kBalancer, options);
}

WorldReport run_one_address_transfers(const WorldOptions& options) {
  return run_transfers(behind(Front::kBalancer, options));
}

WorldReport run_edge(const WorldOptions& options) {
  return ClusterWorld(behind(Front::kEdge, options)).run(edge_script);
}

WorldReport run_edge_groups(const WorldOptions& options) {
  return run_groups_behind(Front::kEdge, options);
}

WorldReport run_edge_transfers(const WorldOptions& options) {
  return run_transfers(behind(Front::kEdge, options));
}

}  // namespace moldau::sim
