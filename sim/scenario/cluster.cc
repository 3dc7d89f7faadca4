#include "sim/scenario/cluster.h"

#include <string>
#include <string_view>

#include "sim/scenario/cluster_world.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Shorter than any timeout, about as long as one, or longer than all that matter.
base::Duration draw_outage(base::Rng& rng) {
  return up_to(rng, one_of<base::Duration>(rng, {50ms, 1500ms, 6s}));
}

void kill_one(ClusterWorld& world) {
  const std::size_t server = world.any_leader();
  world.crash(server, power_or_process(world.rng()));
}

void power_off_all(ClusterWorld& world) {
  world.trial().mark("power loss of all nodes");
  for (std::size_t i = 0; i < world.servers().size(); ++i) world.crash(i, CrashKind::kPower);
}

void shut_down_one(ClusterWorld& world) {
  const std::size_t server = world.any_leader();
  if (world.servers().process(server).serving()) world.trial().stop(server);
}

void pause_one(ClusterWorld& world) {
  Node& machine = world.servers().machine(world.any_leader());
  const base::Duration length = draw_outage(world.rng());
  if (!machine.alive()) return;
  world.note(machine.name() + " stands still for " + std::to_string(length / 1ms) + " ms");
  machine.pause(length);
}

void split_network(ClusterWorld& world) {
  const std::size_t centre = world.any_leader();
  world.trial().mark("network partition");
  world.note(split(world.trial().world(), world.servers().machines(), centre, world.rng()));
}

// Troubles pile up: the next one may come before the cluster has got over the last.
bool disturb_cluster(ClusterWorld& world, std::uint64_t troubles) {
  using Trouble = void (*)(ClusterWorld&);
  base::Rng& rng = world.rng();
  for (std::uint64_t left = troubles; left > 0; --left) {
    one_of<Trouble>(rng, {kill_one, kill_one, kill_one, split_network, split_network, split_network,
                          pause_one, shut_down_one, power_off_all})(world);
    if (!world.trial().run_for(draw_outage(rng))) return false;
    if (rng.chance(1, 3)) continue;
    heal_between(world.trial().world(), world.servers().machines());
    world.trial().start();
    if (!world.run_up_to(rng.chance(1, 2) ? 200ms : 4000ms)) return false;
  }
  return true;
}

// Kills the controller between two batches of a decision, if one comes soon.
bool interrupt_decision(ClusterWorld& world, std::string_view mark) {
  Trial& trial = world.trial();
  const std::uint64_t before = trial.marked(mark);
  const auto begun = [&] { return trial.marked(mark) > before; };
  if (!trial.run_for(4s, begun)) return false;
  if (!begun()) return true;
  if (!world.run_up_to(2ms)) return false;  // The first batch may reach the other voters.
  if (const auto controller = world.servers().controller()) {
    trial.mark("controller killed in a decision");
    world.crash(*controller, CrashKind::kProcess);
  }
  return true;
}

// After a power loss of all nodes, partitions lose their last leader and get it back.
bool large_cluster_script(ClusterWorld& world) {
  const bool all = world.rng().chance(2, 3);
  (all ? power_off_all : kill_one)(world);
  if (all) world.trial().start();
  if (!interrupt_decision(world, all ? "decision in a transaction" : "decision divided"))
    return false;
  return world.heal() && cluster_script(world);
}

// The troubles come while the voter is joining again.
bool voters_script(ClusterWorld& world) {
  base::Rng& rng = world.rng();
  for (int round = 0; round < 3; ++round) {
    const ClusterSetup& setup = world.servers().setup();
    const std::size_t any = setup.first_voter + rng.below(setup.voters);
    const std::size_t voter = rng.chance(1, 2) ? world.servers().controller().value_or(any) : any;
    const bool removed = rng.chance(2, 3);
    if (removed && (!remove_voter(world, voter) || !world.run_up_to(2s))) return false;
    world.crash(voter, power_or_process(rng));
    if ((!removed || rng.chance(1, 3)) && !world.replace_disk(voter)) return false;
    world.trial().start();
    if (!world.run_up_to(200ms) || !disturb_cluster(world, 1) || !world.heal()) return false;
  }
  return true;
}

}  // namespace

bool cluster_script(ClusterWorld& world) {
  world.trial().begin_faults();
  if (!disturb_cluster(world, 4 + world.rng().below(5))) return false;
  heal_between(world.trial().world(), world.servers().machines());
  if (!world.trial().end_faults() || !world.progress()) return false;
  if (world.rng().chance(2, 3)) return true;
  const std::size_t server = world.any_leader();
  world.crash(server, power_or_process(world.rng()));
  return world.replace_disk(server);
}

WorldReport run_cluster(const WorldOptions& options) {
  WorldOptions variant = options;
  variant.acts_large = options.seed % 2 == 0;
  return ClusterWorld(variant).run(variant.acts_large ? large_cluster_script : cluster_script);
}

WorldReport run_voter_changes(const WorldOptions& options) {
  return ClusterWorld(options, {.dynamic_quorum = true}).run(voters_script);
}

}  // namespace moldau::sim
