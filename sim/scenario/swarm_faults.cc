// What each fault of the swarm does to machines, disks and the network.
#include "sim/scenario/swarm_faults.h"

#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Shorter than any timeout, about as long as one, or longer than most.
base::Duration draw_hang(base::Rng& rng) {
  return up_to(rng, one_of<base::Duration>(rng, {500ms, 4s, 15s}));
}

std::string for_length(base::Duration length) {
  return " for " + std::to_string(length / 1ms) + " ms";
}

// --- Processes ----------------------------------------------------------------------------------

void end_somehow(ClusterWorld& world, std::size_t server) {
  if (world.servers().process(server).serving() && world.rng().chance(1, 3)) {
    world.trial().stop(server);
  } else if (world.servers().process(server).running()) {
    world.crash(server, power_or_process(world.rng()));
  }
}

FaultEnd take_down(ClusterWorld& world, std::size_t server) {
  end_somehow(world, server);
  return [&world, server] { start_if_down(world, server); };
}

FaultEnd restart_at_once(ClusterWorld& world, std::size_t server) {
  take_down(world, server)();
  return {};
}

FaultEnd take_other_brokers_down(ClusterWorld& world, std::size_t survivor) {
  std::vector<FaultEnd> ends;
  for (std::size_t i = 0; i < world.servers().brokers(); ++i) {
    if (i != survivor) ends.push_back(take_down(world, i));
  }
  return [ends = std::move(ends)] {
    for (const FaultEnd& end : ends) end();
  };
}

FaultEnd freeze(ClusterWorld& world, std::size_t server) {
  Node& machine = world.servers().machine(server);
  if (!machine.alive()) return {};
  const base::Duration length = draw_hang(world.rng());
  world.note(machine.name() + " stands still" + for_length(length));
  machine.pause(length);
  return {};
}

// --- The network --------------------------------------------------------------------------------

// The ends keep their own list of machines, because one may be replaced meanwhile.

FaultEnd partition_network(ClusterWorld& world, std::size_t server) {
  const std::vector<Node*>& machines = world.servers().machines();
  world.trial().mark("network partition");
  world.note(split(world.trial().world(), machines, server, world.rng()));
  return [&world, machines] {
    world.note("cuts are healed");
    heal_between(world.trial().world(), machines);
  };
}

// A replica that has to catch up takes seconds for it, as one with real amounts of data does.
FaultEnd slow_replication(ClusterWorld& world, std::size_t server) {
  Node* slow = &world.servers().machine(server);
  std::vector<Node*> brokers = world.servers().machines();
  brokers.resize(world.servers().brokers());
  std::erase(brokers, slow);
  const auto clog = [&world, slow, brokers](base::Duration lag) {
    world.note("the links of " + slow->name() + " to brokers hold bytes" + for_length(lag));
    for (const Node* other : brokers) world.trial().world().clog(*slow, *other, lag);
  };
  clog(up_to(world.rng(), 300ms));
  return [clog] { clog(0ms); };
}

// The other servers take the process for dead, while it runs and clients reach it.
FaultEnd refuse_port(ClusterWorld& world, std::size_t server) {
  const ClusterSetup& setup = world.servers().setup();
  const bool of_broker =
      setup.is_broker(server) && (!setup.is_voter(server) || world.rng().chance(2, 3));
  const std::uint16_t port = of_broker ? kServerPort : kControllerPort;
  const auto refuse = [&world, server, port, machines = world.servers().machines()](bool refused) {
    const Node& target = *machines[server];
    world.note("port " + std::to_string(port) + " of " + target.name() +
               (refused ? " refuses" : " accepts") + " the other servers");
    for (const Node* other : machines) {
      if (other != &target) world.trial().world().refuse(*other, target, port, refused);
    }
  };
  world.trial().mark("port refused");
  refuse(true);
  return [refuse] { refuse(false); };
}

// As after two pods have got each other's address. Each server has a cache of its own.
FaultEnd swap_names(ClusterWorld& world, std::size_t server) {
  Servers& servers = world.servers();
  Simulation& net = servers.world();
  base::Rng& rng = world.rng();
  const std::size_t second = (server + 1 + rng.below(servers.size() - 1)) % servers.size();
  const std::array names{servers.setup().servers[server].host,
                         servers.setup().servers[second].host};
  const std::array wrong{&servers.machine(second), &servers.machine(server)};
  world.note("the names " + names[0] + " and " + names[1] + " lead to each other's machine");
  world.trial().mark("names swapped");
  for (const Node* asker : servers.machines()) {
    if (rng.chance(1, 4)) continue;
    for (std::size_t i = 0; i < names.size(); ++i) {
      net.misdirect(*asker, names[i], wrong[i]);
      net.reset_connections(*asker, *wrong[i]);
    }
  }
  return [&world, names, askers = servers.machines()] {
    world.note("the names " + names[0] + " and " + names[1] + " are right again");
    for (const Node* asker : askers) {
      for (const std::string& name : names) world.trial().world().misdirect(*asker, name, nullptr);
    }
  };
}

// --- Disks --------------------------------------------------------------------------------------

FaultEnd hang_disk(ClusterWorld& world, std::size_t server) {
  Node& machine = world.servers().machine(server);
  const std::vector<std::string>& disks = world.servers().setup().servers[server].disks;
  const base::Duration length = draw_hang(world.rng());
  DiskFaults& faults = machine.disk_faults();
  faults.hangs_until = world.trial().world().now() + length;
  faults.hung_path = world.rng().chance(1, 2) ? disks[world.rng().below(disks.size())] : "";
  world.note((faults.hung_path.empty() ? "each disk" : faults.hung_path) + " of " + machine.name() +
             " hangs" + for_length(length));
  world.trial().mark("disk hung");
  return {};
}

// A static quorum cannot tell a voter's new disk from its old one, and a sole voter has no copy.
bool may_lose_metadata(const ClusterSetup& setup, std::size_t server) {
  return !setup.is_voter(server) || (setup.dynamic_quorum && setup.voters > 1);
}

FaultEnd empty_disks(ClusterWorld& world, std::size_t server) {
  Servers& servers = world.servers();
  const std::vector<std::string>& disks = servers.setup().servers[server].disks;
  const bool may_lose_all = may_lose_metadata(servers.setup(), server);
  if (!may_lose_all && disks.size() == 1) return {};
  end_somehow(world, server);
  Node& machine = servers.machine(server);
  if (may_lose_all && (disks.size() == 1 || world.rng().chance(1, 2))) {
    world.note(machine.name() + " gets empty disks");
    servers.empty_disk(server);
  } else if (may_lose_all && world.rng().chance(1, 3)) {
    world.note(machine.name() + " gets an empty disk for its metadata log");
    world.trial().mark("metadata disk emptied");
    servers.empty_metadata_disk(server);
  } else {
    world.note(machine.name() + " gets an empty " + disks.back());
    machine.wipe(disks.back());
  }
  world.trial().mark("disk emptied");
  start_if_down(world, server);
  return world.rng().chance(3, 4) ? slow_replication(world, server) : FaultEnd();
}

// Only after a clean stop: after a crash, damage at the end of a log looks like a torn write.
FaultEnd damage_segments(ClusterWorld& world, std::size_t server) {
  if (!world.servers().process(server).serving()) return {};
  world.trial().stop(server);
  world.trial().watch().spare(server);
  for (std::uint64_t left = 1 + world.rng().below(6); left > 0; --left) {
    const bool last = world.rng().chance(1, 2);
    world.damage(server, world.any_partition().to_string(), ".log", last);
  }
  start_if_down(world, server);
  return {};
}

// The operator takes a machine for dead that only hangs or is cut off, and starts another.
FaultEnd replace_running_machine(ClusterWorld& world, std::size_t server) {
  Servers& servers = world.servers();
  const ClusterSetup& setup = servers.setup();
  if (!setup.is_broker(server) || !may_lose_metadata(setup, server)) return {};
  if (!servers.process(server).serving() || !servers.former().empty()) return {};
  Node* old = &servers.machine(server);
  // The settings of all nodes name the hosts of the voters.
  const bool same_host = setup.is_voter(server) || world.rng().chance(1, 2);
  servers.replace_machine(server, same_host);
  world.note(old->name() + " is replaced, under " + (same_host ? "its name" : "a new name"));
  world.trial().mark("two processes with one id");
  start_if_down(world, server);
  if (world.rng().chance(1, 2)) {
    const base::Duration length = 3s + draw_hang(world.rng());
    world.note(old->name() + " stands still" + for_length(length));
    old->pause(length);
    return {};
  }
  world.note(old->name() + " is cut off");
  for (const Node* other : servers.machines()) servers.world().cut(*old, *other);
  return [&world, old, others = servers.machines()] {
    world.note(old->name() + " is reached again");
    for (const Node* other : others) world.trial().world().heal(*old, *other);
  };
}

// A last replica is where a cluster has the least to spare, so that fault is drawn most often.
constexpr std::array kOutages = {take_other_brokers_down,
                                 take_other_brokers_down,
                                 take_other_brokers_down,
                                 take_down,
                                 restart_at_once,
                                 freeze,
                                 partition_network,
                                 slow_replication,
                                 refuse_port,
                                 swap_names,
                                 hang_disk};
constexpr std::array kLosses = {empty_disks, empty_disks, damage_segments, damage_segments,
                                replace_running_machine};

}  // namespace

void start_if_down(ClusterWorld& world, std::size_t server) {
  if (world.servers().process(server).running()) return;
  world.note(world.servers().machine(server).name() + " is started");
  world.servers().start(server);
}

WrongClock::WrongClock(ClusterWorld& world, base::Rng rng)
    : world_(&world), rng_(rng), is_drawn_(rng_.chance(1, 2)) {}

void WrongClock::maybe_change() {
  if (!is_drawn_) return;
  if (error_ != 0s) {
    if (rng_.chance(1, 10)) set_right();
    return;
  }
  if (!rng_.chance(1, 4)) return;
  // Always the same one: the controller counts a clock for some seconds after it was set right.
  server_ = server_.value_or(rng_.below(world_->servers().size()));
  // Producers expire after one day, and records after seven.
  const int days = one_of(rng_, {2, 8, 400, -2, -8});
  error_ = days * 24h;
  Node& machine = world_->servers().machine(*server_);
  incarnation_ = machine.incarnation();
  machine.shift_wall_clock(error_);
  world_->note("the clock of " + machine.name() + " leaps by " + std::to_string(days) + " days");
  world_->trial().mark(days > 0 ? "clock days ahead" : "clock days behind");
}

// A machine that has replaced the server's has taken its clock.
void WrongClock::set_right() {
  if (error_ == 0s || !server_) return;
  Node& machine = world_->servers().machine(*server_);
  if (machine.incarnation() > incarnation_) world_->trial().mark("start with a wrong clock");
  machine.shift_wall_clock(-std::exchange(error_, 0s));
  world_->note("the clock of " + machine.name() + " is set right");
}

std::span<const SwarmFault> outages() { return kOutages; }

std::span<const SwarmFault> losses() { return kLosses; }

}  // namespace moldau::sim
