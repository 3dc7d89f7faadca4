#include "sim/scenario/anomalies.h"

#include <algorithm>
#include <string>
#include <vector>

#include "sim/scenario/cluster_world.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kRounds = 3;
// A leader gives up on a follower before the controller gives up on a broker.
constexpr ClusterShape kImpatientLeaders{.replica_lag_ms = 1'000};

// The script is `round`, a few times; each begins and ends with a whole cluster.
template <bool (*round)(ClusterWorld&)>
bool in_rounds(ClusterWorld& world) {
  for (int i = 0; i < kRounds; ++i) {
    if (!world.run_up_to(300ms) || !round(world) || !world.heal()) return false;
  }
  return true;
}

WorldOptions on_five_nodes(WorldOptions options) {
  options.nodes = kClusterNodesMax;
  return options;
}

// Of a whole cluster.
struct Roles {
  base::TopicPartition partition;
  std::size_t leader = 0;
  std::vector<std::size_t> followers;
};

Roles draw_roles(ClusterWorld& world) {
  Roles roles{.partition = world.any_partition()};
  const metadata::Partition registration = world.registration(roles.partition);
  roles.leader = server_of(registration.leader);
  for (const base::BrokerId id : registration.replicas) {
    if (id != registration.leader) roles.followers.push_back(server_of(id));
  }
  return roles;
}

void cut_from_followers(ClusterWorld& world, const Roles& roles) {
  Servers& servers = world.servers();
  world.note(servers.machine(roles.leader).name() + " is cut from the followers of " +
             roles.partition.to_string());
  for (const std::size_t follower : roles.followers) {
    world.trial().world().cut(servers.machine(roles.leader), servers.machine(follower));
  }
}

// --- Leaders and their followers ----------------------------------------------------------------

bool isolate_leader(ClusterWorld& world) {
  const Roles roles = draw_roles(world);
  if (world.rng().chance(1, 2)) {
    world.isolate({roles.leader});
  } else {
    cut_from_followers(world, roles);
  }
  if (!world.trial().run_for(2s) || !world.run_up_to(4s)) return false;
  if (world.rng().chance(1, 2)) world.crash(roles.leader, power_or_process(world.rng()));
  return world.run_up_to(3s);
}

bool lose_last_replica(ClusterWorld& world) {
  const Roles roles = draw_roles(world);
  cut_from_followers(world, roles);
  // Where a follower is the controller, the leader is fenced instead.
  if (!world.trial().run_for(2s) || !world.run_up_to(1s)) return false;
  const metadata::Partition now = world.registration(roles.partition);
  if (now.isr.size() == 1 && now.leader == id_of_server(roles.leader)) {
    world.trial().mark("last replica lost");
  }
  world.crash(roles.leader, CrashKind::kPower);
  return world.replace_disk(roles.leader);
}

bool hold_back_responses(ClusterWorld& world) {
  const std::size_t leader = draw_roles(world).leader;
  Node& machine = world.servers().machine(leader);
  Simulation& network = world.trial().world();
  network.cut_one_way(machine, world.clients());
  if (!world.run_up_to(500ms)) return false;
  if (world.rng().chance(1, 2)) {
    world.crash(leader, power_or_process(world.rng()));
  } else {
    machine.pause(5s);
  }
  const bool well = world.trial().run_for(5s);
  network.heal(machine, world.clients());
  return well;
}

bool let_logs_diverge(ClusterWorld& world) {
  const base::TopicPartition partition = world.any_partition();
  for (std::uint64_t left = 1 + world.rng().below(3); left > 0; --left) {
    const metadata::Partition now = world.registration(partition);
    if (!now.has_leader()) break;
    const std::size_t leader = server_of(now.leader);
    world.isolate({leader});
    if (!world.run_up_to(400ms)) return false;
    world.crash(leader, CrashKind::kProcess);
    if (!world.run_up_to(5s)) return false;
    // What it had sent is gone with its process, and does not arrive when the cut ends.
    for (const Node* other : world.servers().machines()) {
      world.trial().world().reset_connections(world.servers().machine(leader), *other);
    }
    heal_between(world.trial().world(), world.servers().machines());
    world.trial().start();
    if (!world.run_up_to(200ms)) return false;
  }
  return true;
}

// --- Reassignments ------------------------------------------------------------------------------

// Three of the servers, in a drawn order, and none that is `avoided`.
std::vector<base::BrokerId> draw_replicas(ClusterWorld& world, base::BrokerId avoided) {
  std::vector<base::BrokerId> replicas;
  while (replicas.size() < kReplicationFactor) {
    const base::BrokerId id = id_of_server(world.rng().below(world.servers().brokers()));
    if (id != avoided && std::ranges::count(replicas, id) == 0) replicas.push_back(id);
  }
  return replicas;
}

bool move_and_kill(ClusterWorld& world) {
  base::Rng& rng = world.rng();
  const Roles roles = draw_roles(world);
  const std::vector<base::BrokerId> target = draw_replicas(world, base::kNoBroker);
  // A new replica that is slow, or not there, holds the reassignment open.
  if (rng.chance(1, 2)) world.servers().machine(server_of(target.front())).pause(up_to(rng, 2s));
  if (!reassign(world, roles.partition, target) || !world.run_up_to(rng.chance(1, 2) ? 10ms : 1s)) {
    return false;
  }
  if (rng.chance(1, 4) && !reassign(world, roles.partition, std::nullopt)) return false;
  const std::size_t victim = rng.chance(1, 2) ? roles.leader : rng.below(world.servers().size());
  world.crash(victim, power_or_process(rng));
  return world.run_up_to(4s);
}

bool move_leader(ClusterWorld& world) {
  const Roles roles = draw_roles(world);
  // Followers that are far away keep requests waiting at the leader.
  const auto clog_followers = [&](base::Duration lag) {
    const Node& leader = world.servers().machine(roles.leader);
    for (const Node* other : world.servers().machines()) {
      if (other != &leader) world.trial().world().clog(leader, *other, lag);
    }
  };
  clog_followers(up_to(world.rng(), 80ms));
  const bool well =
      reassign(world, roles.partition, draw_replicas(world, id_of_server(roles.leader))) &&
      world.trial().wait_until_serving() && world.run_up_to(500ms);
  clog_followers(0ms);
  return well;
}

// --- Disks --------------------------------------------------------------------------------------

bool lose_all_power(ClusterWorld& world) {
  Servers& servers = world.servers();
  // Disks that differ leave the replicas at different points.
  for (Node* machine : servers.machines()) {
    machine->disk_faults().slowness = one_of<std::uint32_t>(world.rng(), {1, 1, 10, 100});
  }
  if (!world.run_up_to(1s)) return false;
  for (std::size_t i = 0; i < servers.size(); ++i) world.crash(i, CrashKind::kPower);
  for (Node* machine : servers.machines()) machine->disk_faults().slowness = 1;
  // Some come back long before the others.
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (world.rng().chance(2, 3)) servers.start(i);
  }
  return world.run_up_to(5s);
}

// Ends the server, and damages the last or any of the files in `directory` with that suffix.
void damage_file(ClusterWorld& world, std::size_t server, const std::string& directory,
                 std::string_view suffix, bool last) {
  base::Rng& rng = world.rng();
  if (rng.chance(1, 2)) {
    world.trial().stop(server);
  } else {
    world.crash(server, power_or_process(rng));
  }
  world.damage(server, directory, suffix, last);
}

// Once only: the damage of several nodes may be in the same record.
bool damage_replica(ClusterWorld& world) {
  // Until the journal has long let go of the first records, it would put them back.
  if (!world.trial().run_for(3s) || !world.trial().stop_and_restart()) return false;
  const Roles roles = draw_roles(world);
  const std::size_t victim = world.rng().chance(1, 2) ? roles.leader : roles.followers.front();
  world.trial().watch().spare(victim);
  damage_file(world, victim, roles.partition.to_string(), ".log", false);
  if (!world.heal()) return false;
  for (std::size_t i = 0; i < world.servers().brokers(); ++i) {
    if (i == victim) continue;
    world.trial().stop(i);
    if (!world.heal()) return false;
  }
  const bool leads = world.registration(roles.partition).leader == id_of_server(victim);
  if (leads) world.trial().mark("damaged node leads");
  return true;
}

bool damage_snapshot(ClusterWorld& world) {
  const std::size_t victim = world.any_leader();
  damage_file(world, victim, "__cluster_metadata-0", ".checkpoint", true);
  const std::optional<std::string> refusal = world.trial().start_or_refusal(victim);
  if (!refusal) return world.trial().problems().empty();
  world.trial().mark("start refused");
  if (!refusal->contains(".checkpoint")) {
    world.trial().problems().add("a refused start does not name the snapshot: " + *refusal);
  }
  return world.replace_disk(victim);
}

bool fill_one_disk(ClusterWorld& world) {
  constexpr base::Duration kNodeLooksAtDisk = 6s;
  Node& machine = world.servers().machine(draw_roles(world).leader);
  world.note("the disk of " + machine.name() + " is full but for its reserve");
  machine.disk_options().capacity_bytes =
      machine.file_system().used_bytes() + kClusterReserveBytes / 2;
  const bool well = world.trial().run_for(kNodeLooksAtDisk) && world.progress() && world.progress();
  machine.disk_options().capacity_bytes.reset();
  return well;
}

}  // namespace

WorldReport run_isolated_leader(const WorldOptions& options) {
  return ClusterWorld(options, kImpatientLeaders).run(in_rounds<isolate_leader>);
}

WorldReport run_last_replica(const WorldOptions& options) {
  return ClusterWorld(on_five_nodes(options), kImpatientLeaders).run(in_rounds<lose_last_replica>);
}

WorldReport run_retried_batch(const WorldOptions& options) {
  return ClusterWorld(options).run(in_rounds<hold_back_responses>);
}

WorldReport run_diverged_log(const WorldOptions& options) {
  return ClusterWorld(options).run(in_rounds<let_logs_diverge>);
}

WorldReport run_moving_replicas(const WorldOptions& options) {
  return ClusterWorld(on_five_nodes(options)).run(in_rounds<move_and_kill>);
}

WorldReport run_moved_leader(const WorldOptions& options) {
  return ClusterWorld(on_five_nodes(options)).run(in_rounds<move_leader>);
}

WorldReport run_power_loss(const WorldOptions& options) {
  return ClusterWorld(options).run(in_rounds<lose_all_power>);
}

WorldReport run_damaged_replica(const WorldOptions& options) {
  return ClusterWorld(options).run(damage_replica);
}

WorldReport run_damaged_snapshot(const WorldOptions& options) {
  return ClusterWorld(options).run(in_rounds<damage_snapshot>);
}

WorldReport run_full_replica(const WorldOptions& options) {
  return ClusterWorld(options).run(fill_one_disk);
}

}  // namespace moldau::sim
