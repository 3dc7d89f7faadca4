#include "sim/scenario/swarm_tier.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <vector>

#include "sim/scenario/plan.h"
#include "sim/scenario/tiered_cluster.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

class TierFeature final : public SwarmFeature {
 public:
  TierFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  void shape(ClusterShape& shape) override {
    add_tier_settings(shape, false, rng_);
    pair_->topic_configs = tier_configs(rng_);
  }

  void attach(ClusterWorld& world) override {
    world_ = &world;
    tier_ = std::make_unique<TieredCluster>(world, rng_);
    tier_->clocks_jump = true;
  }

  bool begin(ClusterWorld& /*world*/) override {
    tier_->stray_percent = one_of<std::uint64_t>(rng_, {0, 0, 2, 10});
    return true;
  }

  FaultEnd strike() override {
    using enum BucketFault;
    const BucketFault fault = one_of(rng_, {kFail, kRefuse, kFull, kStall, kAbsent, kGarbled});
    tier_->rule = one_of<StoreRule>(rng_, {store_fails_with(fault), store_fails_with(fault),
                                           uploads_fail(rng_), uploads_are_slow()});
    world_->note("the store has a fault");
    return [this] {
      world_->note("the store works again");
      tier_->rule = nullptr;
    };
  }

  bool episode(int round) override { return round > 0 || return_on_older_disks(); }

  // The swarm's own producers write the tiered topics, and their ledgers read them.
  bool finish() override {
    tier_->stray_percent = 0;
    return true;
  }
  bool verify() override { return tier_->catch_up(); }
  bool epilogue() override { return tier_->check_store(); }

 private:
  // TierWatch finds a manifest that ends lower than before, or loses an object.
  bool return_on_older_disks() {
    Trial& trial = world_->trial();
    Servers& servers = world_->servers();
    std::size_t server = server_of(world_->registration(world_->any_partition()).leader);
    // Damage on one broker and an older disk on another would be two losses.
    for (const std::size_t damaged : trial.watch().spared()) {
      if (servers.setup().is_broker(damaged)) server = damaged;
    }
    const std::vector<Backup> backups = servers.back_up(server);
    std::map<base::TopicIdPartition, base::Offset> ends;
    for (const auto& [id, copies] : trial.watch().all_copies()) {
      if (copies.contains(server)) ends[id] = copies.at(server)->log()->end_offset();
    }
    if (!world_->run_up_to(one_of<base::Duration>(rng_, {1s, 10s, 10s}))) return false;
    world_->crash(server, power_or_process(rng_));
    if (!world_->await_absence(server)) return false;
    world_->note(servers.machine(server).name() + " goes back to older disks");
    servers.restore(server, backups);
    servers.mark_restored(server);
    const bool behind = std::ranges::any_of(
        ends, [this](const auto& end) { return end.second < tier_->watch().copied(end.first); });
    // Then it is the only broker that could lead.
    const bool alone = rng_.chance(1, 2);
    for (std::size_t i = 0; alone && i < servers.brokers(); ++i) {
      if (i != server) world_->crash(i, power_or_process(rng_));
    }
    servers.start(server);
    if (!world_->run_up_to(6s) || !world_->heal()) return false;
    if (behind) trial.mark("older disk ends before the store");
    return true;
  }

  FeaturePair* pair_;
  base::Rng rng_;
  ClusterWorld* world_ = nullptr;
  std::unique_ptr<TieredCluster> tier_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_tier_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<TierFeature>(pair, rng);
}

}  // namespace moldau::sim
