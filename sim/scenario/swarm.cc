// When the faults of the swarm begin and end, and where.
#include "sim/scenario/swarm.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/silent_connections.h"
#include "sim/scenario/swarm_faults.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kSwarmStream = 0x737761726D000000ULL;
constexpr int kFaultsOfRound = 10;
// All of a world's skips stay below producer.id.expiration.ms, a day.
constexpr int kSkipsOfRoundMax = 5;
constexpr base::Duration kSkipMax = 2h;
constexpr base::Duration kVictimLookEvery = 40ms;
constexpr base::Duration kReplacedEndsWithin = 1min;

// Begins with a whole cluster, and leaves one.
class SwarmRound {
 public:
  // Only the victim loses records.
  SwarmRound(ClusterWorld& world, std::size_t victim) : world_(&world), victim_(victim) {
    for (std::uint64_t left = 1 + rng().below(4); left > 0; --left) {
      outages_.push_back(any_of(outages()));
    }
    for (std::uint64_t left = 1 + rng().below(2); left > 0; --left) {
      losses_.push_back(any_of(losses()));
    }
    if (rng().chance(2, 3)) silent_.emplace(world.servers(), rng().fork());
    if (rng().chance(2, 3)) skips_left_ = kSkipsOfRoundMax;
  }

  // Leaves no fault of its own behind, but connections that are silent already.
  [[nodiscard]] bool run() {
    for (int i = 0; i < kFaultsOfRound; ++i) {
      strike();
      victim_joins_ = false;
      if (!(rng().chance(2, 3) ? follow_victim() : wait())) return false;
      if (victim_joins_) continue;
      if (!maybe_skip_time() || (end_some() && !wait())) return false;
    }
    silent_.reset();
    for (const FaultEnd& end : open_) end();
    return true;
  }

 private:
  [[nodiscard]] base::Rng& rng() const { return world_->rng(); }
  [[nodiscard]] SwarmFault any_of(std::span<const SwarmFault> faults) const {
    return faults[rng().below(faults.size())];
  }

  // Whether a partition is down to the victim, or has no leader.
  [[nodiscard]] bool nothing_to_spare() const {
    const metadata::Partition partition = world_->registration(world_->any_partition());
    return !partition.has_leader() ||
           (partition.isr.size() == 1 && partition.leader == id_of_server(victim_));
  }

  void strike() {
    const bool loss = rng().chance(victim_joins_ || nothing_to_spare() ? 4 : 2, 5);
    const std::size_t server = loss || rng().chance(1, 2) ? victim_ : world_->any_leader();
    FaultEnd end = any_of(loss ? losses_ : outages_)(*world_, server);
    if (end) open_.push_back(std::move(end));
  }

  [[nodiscard]] bool wait() const {
    return world_->run_up_to(one_of<base::Duration>(rng(), {100ms, 2s, 4s}));
  }

  // A drawn time seldom meets a replica on its way back into the ISR. This wait lets old requests
  // be retried while the victim copies, and ends when the victim is about to join.
  [[nodiscard]] bool follow_victim() {
    Trial& trial = world_->trial();
    const base::TopicName topic = world_->any_partition().topic;
    base::Instant end = trial.world().now() + 1s + up_to(rng(), 2s);
    bool copied = false;
    while (!victim_joins_ && trial.world().now() < end) {
      if (!trial.run_for(kVictimLookEvery)) return false;
      const ReplicaWatch::Rejoining state = trial.watch().rejoining(victim_, topic);
      victim_joins_ = state.caught_up;
      if (!state.copying || std::exchange(copied, true)) continue;
      end = end + up_to(rng(), 5s);
      if (!silent_) continue;
      world_->note("silent connections are reset");
      silent_->reset_all();
    }
    return true;
  }

  // The open faults last for minutes or hours.
  [[nodiscard]] bool maybe_skip_time() {
    if (skips_left_ == 0 || open_.empty()) return true;
    if (!rng().chance(nothing_to_spare() ? 3 : 1, 4)) return true;
    --skips_left_;
    world_->skip_time(1min + up_to(rng(), kSkipMax));
    return world_->run_up_to(2s);
  }

  // True when a fault has ended.
  bool end_some() {
    const std::size_t before = open_.size();
    for (FaultEnd& end : std::exchange(open_, {})) {
      if (rng().chance(1, 3)) {
        end();
      } else {
        open_.push_back(std::move(end));
      }
    }
    return open_.size() < before;
  }

  ClusterWorld* world_;
  std::size_t victim_;
  std::vector<SwarmFault> outages_;
  std::vector<SwarmFault> losses_;
  std::optional<SilentConnections> silent_;
  bool victim_joins_ = false;  // it has caught up, and is not in the ISR yet
  int skips_left_ = 0;
  std::vector<FaultEnd> open_;
};

// A replaced process that was back in time rightly keeps its id, and the operator kills it. One
// whose id was taken has to end by itself.
bool end_replaced_processes(ClusterWorld& world) {
  Servers& servers = world.servers();
  const auto image = servers.newest_image();
  servers.end_former([&image](const FormerServer& former) {
    const auto* now = image == nullptr ? nullptr : image->broker(id_of_server(former.server));
    return now == nullptr || now->epoch <= former.epoch;
  });
  const auto running = [&servers] {
    return servers.former().empty() ? std::string() : servers.former().front().machine->name();
  };
  return world.trial().run_while(running, kReplacedEndsWithin,
                                 "a process whose id another has taken does not end");
}

bool run_swarm_round(ClusterWorld& world, std::size_t victim, bool with_fault_plan) {
  Trial& trial = world.trial();
  // A starting broker gives up on a controller that it does not reach, or that has its id in use.
  trial.excuse_ends({"initial.broker.registration.timeout.ms", "is taken"});
  const int rate = one_of(world.rng(), {0, 0, 8'000, 25'000});
  if (rate > 0 && !throttle_replication(world, rate)) return false;
  if (with_fault_plan) {
    // A failed disk on another server than the victim would be a second loss.
    std::vector<Fault> spared = all_faults();
    std::erase_if(spared, [](Fault fault) { return !hurts(fault); });
    trial.begin_faults(spared);
  }
  if (!SwarmRound(world, victim).run()) return false;
  trial.cease_faults();
  trial.start();
  if (!end_replaced_processes(world)) return false;
  if (rate > 0 && !throttle_replication(world, std::nullopt)) return false;
  if (!world.heal()) return false;
  trial.excuse_ends({});
  return true;
}

}  // namespace

ClusterShape swarm_shape(const WorldOptions& options, ClusterShape load) {
  load.dynamic_quorum = base::Rng(options.seed ^ kSwarmStream).chance(2, 3);
  load.sole_controller = true;
  load.light_load = true;
  return load;
}

bool swarm_script(ClusterWorld& world) {
  base::Rng& rng = world.rng();
  std::size_t victim = 0;
  for (int round = 0; round < kSwarmRounds; ++round) {
    // Damage that nobody has read yet is still there when all replicas are in sync.
    if (world.trial().marked("file damaged") == 0) {
      victim = rng.chance(1, 4) ? world.any_leader() : rng.below(world.servers().brokers());
    }
    if (!run_swarm_round(world, victim, round == 0 && rng.chance(1, 3))) return false;
  }
  return true;
}

WorldReport run_swarm(const WorldOptions& options) {
  return ClusterWorld(options, swarm_shape(options)).run(swarm_script);
}

}  // namespace moldau::sim
