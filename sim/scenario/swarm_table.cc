#include "sim/scenario/swarm_table.h"

#include <chrono>
#include <memory>

#include "sim/scenario/table_load.h"

namespace moldau::sim {
namespace {

constexpr int kLastForksMax = 5;
constexpr base::Duration kLastForkPause = std::chrono::seconds(4);

class TableFeature final : public SwarmFeature {
 public:
  TableFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  void shape(ClusterShape& shape) override { shape.table = true; }

  bool begin(ClusterWorld& world) override {
    trial_ = &world.trial();
    const bool lookups = pair_->has(Feature::kLookups);
    load_ = std::make_unique<TableLoad>(
        world,
        TableLoadOptions{.lookups = lookups,
                         .forks = pair_->has(Feature::kForks),
                         // A share group would spend the world's time on those records.
                         .fills = lookups && !pair_->has(Feature::kQueue),
                         .tiered = pair_->has(Feature::kTier),
                         .configs = pair_->topic_configs},
        rng_.fork());
    pair_->topics.push_back(load_->topic());
    return load_->start();
  }

  // The load's own forks come early, when the source is short, and often fail for the faults.
  bool episode(int /*round*/) override {
    if (pair_->has(Feature::kForks)) load_->fork_past();
    return true;
  }

  bool finish() override { return fork_from_store() && load_->finish() && load_->verify(); }
  bool verify() override { return load_->verify(); }

 private:
  // One failed call of the store fails a fork, and only now does the store work for certain.
  bool fork_from_store() {
    if (!pair_->has(Feature::kTier) || !pair_->has(Feature::kForks)) return true;
    const auto met = [this] { return trial_->marked("fork has records from the store") > 0; };
    for (int left = kLastForksMax; left > 0 && !met(); --left) {
      load_->fork_past();
      if (!trial_->run_for(kLastForkPause, met)) return false;
    }
    return true;
  }

  Trial* trial_ = nullptr;
  FeaturePair* pair_;
  base::Rng rng_;
  std::unique_ptr<TableLoad> load_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_table_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<TableFeature>(pair, rng);
}

}  // namespace moldau::sim
