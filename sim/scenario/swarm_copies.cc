#include "sim/scenario/swarm_copies.h"

#include <chrono>
#include <string>
#include <utility>

#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// By then the other nodes have heard and synced that a node had more than its copy.
constexpr base::Duration kWitnessedAfter = 5s;
// By then both other replicas have what the victim had acknowledged last.
constexpr base::Duration kFollowersEvenAfter = 600ms;

}  // namespace

OlderCopies::Copy OlderCopies::copy_of(std::size_t server) const {
  return {.disks = world_->servers().back_up(server), .taken = world_->trial().world().now()};
}

void OlderCopies::maybe_back_up() {
  if (!kept_.empty() || !rng_.chance(1, 12)) return;
  for (std::size_t i = 0; i < world_->servers().size(); ++i) {
    if (world_->servers().process(i).serving()) kept_.emplace(i, copy_of(i));
  }
}

// The manual tells the operator to mark a voter. One who forgets that is safe with a witness.
void OlderCopies::put_back(std::size_t server, const Copy& copy, bool witnessed) {
  Servers& servers = world_->servers();
  const base::Duration age = world_->trial().world().now() - copy.taken;
  const bool forgets = witnessed && age >= kWitnessedAfter && rng_.chance(1, 2);
  world_->note(servers.machine(server).name() + " goes back by " + std::to_string(age / 1ms) +
               " ms" + (forgets ? ", and is not told" : ""));
  servers.restore(server, copy.disks);
  if (!forgets) servers.mark_restored(server);
}

// All at one instant, or the last two could commit records that the third replica lacks.
bool OlderCopies::take_others_down(std::size_t victim, std::vector<FaultEnd>& open) {
  Servers& servers = world_->servers();
  if (rng_.chance(1, 4)) return world_->trial().run_for(kFollowersEvenAfter);
  const std::size_t count = rng_.chance(1, 3) ? servers.size() : servers.brokers();
  for (std::size_t i = 0; i < count; ++i) {
    if (i == victim) continue;
    world_->crash(i, power_or_process(rng_));
    open.push_back([world = world_, i] { start_if_down(*world, i); });
  }
  world_->trial().mark("older copy starts first");
  return world_->trial().run_for(up_to(rng_, 4s));
}

bool OlderCopies::maybe_return(std::size_t victim, std::vector<FaultEnd>& open) {
  Trial& trial = world_->trial();
  Servers& servers = world_->servers();
  const ClusterSetup& setup = servers.setup();
  if (!rng_.chance(1, 3) || (setup.is_voter(victim) && setup.voters == 1)) return true;
  if (!trial.wait_until_serving()) return false;
  const bool is_old = kept_.contains(victim);
  const Copy copy = is_old ? kept_.at(victim) : copy_of(victim);
  if (!is_old && !trial.run_for(up_to(rng_, one_of<base::Duration>(rng_, {200ms, 1s, 7s})))) {
    return false;
  }
  if (!trial.wait_until_serving()) return false;
  const bool witnessed = trial.world().now() - copy.taken >= kWitnessedAfter;
  world_->crash(victim, power_or_process(rng_));
  if (!take_others_down(victim, open)) return false;
  if (copy.disks.size() > 1 && rng_.chance(2, 3)) {
    const std::size_t disk = 1 + rng_.below(copy.disks.size() - 1);
    const std::string& path = setup.servers[victim].disks[disk];
    world_->note(path + " of " + servers.machine(victim).name() + " goes back to a copy");
    copy.disks[disk].restore(servers.machine(victim));
    trial.mark("older copy of a data disk");
  } else {
    put_back(victim, copy, witnessed);
    trial.mark("older copy of a node");
  }
  if (is_old) trial.mark("copy from an earlier round");
  servers.older_copy_may_lead = true;
  servers.start(victim);
  return trial.run_for(up_to(rng_, 4s));
}

// The third voter has all metadata, and of each partition one replica has all records.
bool OlderCopies::maybe_return_most_voters() {
  Trial& trial = world_->trial();
  Servers& servers = world_->servers();
  const ClusterSetup& setup = servers.setup();
  const bool have_records = setup.is_broker(setup.first_voter);
  if (!rng_.chance(1, 4) || setup.voters != kClusterNodesMin) return true;
  if (have_records && trial.marked("file damaged") > 0) return true;
  const std::size_t intact = setup.first_voter + rng_.below(setup.voters);
  std::map<std::size_t, Copy> copies;
  for (std::size_t i = setup.first_voter; setup.is_voter(i); ++i) {
    if (i != intact) copies.emplace(i, copy_of(i));
  }
  // Kafka's unclean election passes over only those replicas that are known to be restored.
  const base::Duration age = (have_records ? kWitnessedAfter : 0s) + up_to(rng_, 7s);
  if (!trial.run_for(age) || !trial.wait_until_serving()) return false;
  const bool hidden = rng_.chance(2, 3);
  for (const auto& [server, copy] : copies) world_->crash(server, power_or_process(rng_));
  if (hidden) world_->isolate({intact});
  for (const auto& [server, copy] : copies) put_back(server, copy, !hidden);
  trial.mark("most voters restored");
  servers.older_copy_may_lead = have_records;
  trial.start();
  if (!trial.run_for(1s + up_to(rng_, 6s))) return false;
  heal_between(trial.world(), servers.machines());
  if ((have_records && !elect_where_leaderless()) || !world_->heal()) return false;
  servers.older_copy_may_lead = false;
  return true;
}

// The controller may have taken the intact replica out of the ISR before it met the restored ones.
bool OlderCopies::elect_where_leaderless() {
  Trial& trial = world_->trial();
  Servers& servers = world_->servers();
  const auto serve = [&servers] { return servers.all_serve(); };
  if (!trial.run_until(serve, kProgressLimit, "restored voters do not start")) return false;
  for (base::Duration waited = 0s; waited < 10s && !servers.unsettled().empty(); waited += 1s) {
    if (!trial.run_for(1s)) return false;
  }
  const auto image = servers.newest_image();
  for (const auto& [id, topic] : image->topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.has_leader()) continue;
      if (!elect_unclean(*world_, {.topic = topic->name, .partition = index})) return false;
    }
  }
  return true;
}

}  // namespace moldau::sim
