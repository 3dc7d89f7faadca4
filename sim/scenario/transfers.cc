// The scripts of the scenarios with transactions, and the habits of their tellers.
#include "sim/scenario/transfers.h"

#include <string>
#include <vector>

#include "replication/topic_lookup.h"
#include "sim/scenario/bank.h"
#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr BankHabits kOrderlyTellers{.late_posts = 0, .echoes = 0, .stalls = 0, .deaths = 0};

WorldReport run_bank(const WorldOptions& options, BankHabits habits, ClusterWorld::Script script) {
  return ClusterWorld(options, {.bank = habits}).run(script);
}

base::TopicPartition any_of_topic(ClusterWorld& world, std::string_view topic) {
  const std::size_t count = world.servers().newest_image()->topic(topic)->partitions.size();
  return {.topic = base::TopicName(std::string(topic)),
          .partition = base::PartitionIndex(static_cast<std::int32_t>(world.rng().below(count)))};
}

// The tellers' own habits are the trouble.
bool let_tellers_work(ClusterWorld& world) { return world.trial().run_for(8s); }

bool end_leaders_of(ClusterWorld& world, std::string_view topic) {
  for (int round = 0; round < 3; ++round) {
    const std::size_t leader = server_of(world.registration(any_of_topic(world, topic)).leader);
    // Only a handover is over before the open transactions time out.
    if (world.rng().chance(1, 2)) {
      world.trial().stop(leader);
    } else {
      world.crash(leader, power_or_process(world.rng()));
    }
    if (!world.run_up_to(3s) || !world.heal()) return false;
  }
  return true;
}

bool end_coordinators(ClusterWorld& world) {
  return end_leaders_of(world, broker::kTransactionsTopic);
}
bool end_account_leaders(ClusterWorld& world) { return end_leaders_of(world, kAccountsTopic); }

bool work_and_restart(ClusterWorld& world) {
  return world.trial().run_for(4s) && world.trial().stop_and_restart();
}

// Of five servers the last two may die together, whichever are the voters.
bool elect_stale_replica_of(ClusterWorld& world, const base::TopicPartition& partition) {
  constexpr std::size_t kLeader = 3;
  constexpr std::size_t kFollower = 4;
  // With one stuck teller among busy ones, a wait of kProgressLimit would cost minutes.
  constexpr base::Duration kTellersGoOn = 45s;
  Servers& servers = world.servers();
  const std::size_t stale = servers.controller() == 0 ? 1 : 0;
  world.trial().watch().spare(partition.topic);
  const std::vector replicas{id_of_server(kLeader), id_of_server(kFollower), id_of_server(stale)};
  if (!reassign(world, partition, replicas) || !world.heal()) return false;
  if (world.registration(partition).leader == id_of_server(stale)) {
    world.trial().stop(stale);
    if (!world.heal()) return false;
  }
  world.note(servers.machine(stale).name() + " falls behind in " + partition.to_string());
  for (const std::size_t other : {kLeader, kFollower}) {
    world.trial().world().cut(servers.machine(stale), servers.machine(other));
  }
  world.bank().retire_teller();
  if (!world.trial().run_for(6s)) return false;
  world.crash(kLeader, CrashKind::kProcess);
  world.crash(kFollower, CrashKind::kProcess);
  const auto leaderless = [&] {
    const base::BrokerId leader = world.registration(partition).leader;
    return leader == base::kNoBroker || leader == id_of_server(stale) ? "" : "it has a leader";
  };
  return world.trial().run_while(leaderless, kProgressLimit, "two replicas are dead") &&
         elect_unclean(world, partition) && world.run_up_to(1s) && world.heal(kTellersGoOn);
}

bool elect_stale_replica(ClusterWorld& world) {
  const base::TopicPartition partition =
      any_of_topic(world, world.rng().chance(1, 2) ? kAccountsTopic : broker::kTransactionsTopic);
  return place_by_hand(world, partition.topic,
                       [&] { return elect_stale_replica_of(world, partition); });
}

}  // namespace

WorldReport run_transfers(const WorldOptions& options) {
  return run_bank(options, {}, cluster_script);
}

WorldReport run_late_produce(const WorldOptions& options) {
  BankHabits habits = kOrderlyTellers;
  habits.late_posts = 40;
  return run_bank(options, habits, let_tellers_work);
}

WorldReport run_late_end(const WorldOptions& options) {
  BankHabits habits = kOrderlyTellers;
  habits.echoes = 60;
  return run_bank(options, habits, let_tellers_work);
}

WorldReport run_late_commit(const WorldOptions& options) {
  BankHabits habits = kOrderlyTellers;
  habits.stalls = 30;
  return run_bank(options, habits, let_tellers_work);
}

WorldReport run_moved_coordinator(const WorldOptions& options) {
  return run_bank(options, kOrderlyTellers, end_coordinators);
}

WorldReport run_aborted_read(const WorldOptions& options) {
  BankHabits habits = kOrderlyTellers;
  habits.aborts = 50;
  return run_bank(options, habits, end_account_leaders);
}

WorldReport run_aborted_codecs(const WorldOptions& options) {
  BankHabits habits = kOrderlyTellers;
  habits.aborts = 70;
  return run_bank(options, habits, work_and_restart);
}

WorldReport run_unclean_election(const WorldOptions& options) {
  WorldOptions five = options;
  five.nodes = kClusterNodesMax;
  BankHabits habits = kOrderlyTellers;
  habits.unclean = true;
  return ClusterWorld(five, {.replica_lag_ms = 1'000, .bank = habits}).run(elect_stale_replica);
}

}  // namespace moldau::sim
