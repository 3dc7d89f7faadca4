// When the faults of the swarm begin and end, and where.
#include "sim/scenario/swarm.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/silent_connections.h"
#include "sim/scenario/swarm_copies.h"
#include "sim/scenario/swarm_faults.h"
#include "sim/scenario/swarm_feature.h"
#include "sim/scenario/swarm_pairs.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kSwarmStream = 0x737761726D000000ULL;
constexpr std::uint64_t kFeatureStream = 0x6665617475726500ULL;
constexpr std::uint64_t kLastingStream = 0x6C617374696E6700ULL;
constexpr int kFaultsOfRound = 10;
// All of a world's skips stay below producer.id.expiration.ms, a day.
constexpr int kSkipsOfRoundMax = 5;
constexpr base::Duration kSkipMax = 2h;
constexpr base::Duration kVictimLookEvery = 40ms;
constexpr base::Duration kReplacedEndsWithin = 1min;

using Features = std::vector<std::unique_ptr<SwarmFeature>>;

// What outlasts a round.
struct LastingFaults {
  OlderCopies copies;
  WrongClock clock;
};

// Begins with a whole cluster, and leaves one.
class SwarmRound {
 public:
  // Only the victim loses records.
  SwarmRound(ClusterWorld& world, const Features& features, std::size_t victim)
      : world_(&world), features_(&features), victim_(victim) {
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
  [[nodiscard]] bool run(LastingFaults& lasting, std::vector<FaultEnd> open) {
    open_ = std::move(open);
    for (int i = 0; i < kFaultsOfRound; ++i) {
      lasting.copies.maybe_back_up();
      lasting.clock.maybe_change();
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
    for (const auto& feature : *features_) {
      if (!rng().chance(1, 4)) continue;
      if (FaultEnd own = feature->strike()) open_.push_back(std::move(own));
    }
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
  const Features* features_;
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

bool run_swarm_round(ClusterWorld& world, const Features& features, LastingFaults& lasting,
                     std::size_t victim, bool with_fault_plan, int rate) {
  Trial& trial = world.trial();
  // A starting broker gives up on a controller that it does not reach, or that has its id in use.
  trial.excuse_ends({"initial.broker.registration.timeout.ms", "is taken"});
  if (rate > 0 && !throttle_replication(world, rate)) return false;
  std::vector<FaultEnd> open;
  if (!lasting.copies.maybe_return(victim, open)) return false;
  const auto disks_lost = [&] {
    return trial.marked("disk emptied") + trial.marked("two processes with one id");
  };
  const std::uint64_t lost_before = disks_lost();
  if (with_fault_plan) {
    // A failed disk on another server than the victim would be a second loss.
    std::vector<Fault> spared = all_faults();
    std::erase_if(spared, [](Fault fault) { return !hurts(fault); });
    trial.begin_faults(spared);
  }
  if (!SwarmRound(world, features, victim).run(lasting, std::move(open))) return false;
  if (disks_lost() > lost_before) lasting.copies.forget(victim);
  trial.cease_faults();
  trial.start();
  if (!end_replaced_processes(world)) return false;
  if (rate > 0 && !throttle_replication(world, std::nullopt)) return false;
  if (!world.heal()) return false;
  trial.excuse_ends({});
  world.servers().older_copy_may_lead = false;
  return true;
}

bool each_feature(const Features& features, bool (SwarmFeature::*step)()) {
  return std::ranges::all_of(features, [step](const auto& one) { return (*one.*step)(); });
}

bool swarm_script(ClusterWorld& world, const Features& features, LastingFaults& lasting) {
  for (const auto& feature : features) {
    if (!feature->begin(world)) return false;
  }
  base::Rng& rng = world.rng();
  std::size_t victim = 0;
  for (int round = 0; round < kSwarmRounds; ++round) {
    // Damage that nobody has read yet is still there when all replicas are in sync.
    if (world.trial().marked("file damaged") == 0) {
      victim = rng.chance(1, 4) ? world.any_leader() : rng.below(world.servers().brokers());
    }
    const bool with_fault_plan = round == 0 && rng.chance(1, 3);
    const int rate = one_of(rng, {0, 0, 8'000, 25'000});
    const auto run = [&] {
      return run_swarm_round(world, features, lasting, victim, with_fault_plan, rate);
    };
    // Under such a throttle a move takes longer than the cluster has to settle.
    if (!(rate > 0 ? place_by_hand(world, base::TopicName("kept"), run) : run())) return false;
    for (const auto& feature : features) {
      if (!feature->episode(round) || !world.heal()) return false;
    }
  }
  if (!lasting.copies.maybe_return_most_voters()) return false;
  lasting.clock.set_right();
  return each_feature(features, &SwarmFeature::finish);
}

WorldReport run_swarm_with(const WorldOptions& options, std::optional<FeaturePair> pair) {
  ClusterShape shape{.dynamic_quorum = base::Rng(options.seed ^ kSwarmStream).chance(2, 3),
                     .sole_controller = true,
                     .light_load = true};
  std::optional<ClusterWorld> world;  // It outlives the features, which shape it first.
  Features features;
  if (pair) features = make_features(*pair, base::Rng(options.seed ^ kFeatureStream));
  for (const auto& feature : features) feature->shape(shape);
  world.emplace(options, shape);
  if (pair) world->trial().mark("with " + to_text(*pair));
  for (const auto& feature : features) feature->attach(*world);
  const auto epilogue = [&features] {
    static_cast<void>(each_feature(features, &SwarmFeature::verify) &&
                      each_feature(features, &SwarmFeature::epilogue));
  };
  base::Rng rng(options.seed ^ kLastingStream);
  LastingFaults lasting{.copies = OlderCopies(*world, rng.fork()),
                        .clock = WrongClock(*world, rng.fork())};
  return world->run_then([&] { return swarm_script(*world, features, lasting); }, epilogue);
}

}  // namespace

std::string wrong_features(std::string_view text) {
  const auto pair = parse_pair(text);
  return pair ? std::string() : pair.error();
}

WorldReport run_swarm(const WorldOptions& options) {
  return run_swarm_with(options, options.with.empty() ? pair_of_seed(options.seed)
                                                      : parse_pair(options.with).value());
}

WorldReport run_swarm_transfers(const WorldOptions& options) {
  return run_swarm_with(options, parse_pair("transactions").value());
}

WorldReport run_swarm_lookups(const WorldOptions& options) {
  return run_swarm_with(options, parse_pair("lookups,forks").value());
}

}  // namespace moldau::sim
