#include "sim/scenario/swarm_table.h"

#include <memory>

#include "sim/scenario/table_load.h"

namespace moldau::sim {
namespace {

class TableFeature final : public SwarmFeature {
 public:
  TableFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  void shape(ClusterShape& shape) override { shape.table = true; }

  bool begin(ClusterWorld& world) override {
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

  bool finish() override { return load_->finish() && load_->verify(); }
  bool verify() override { return load_->verify(); }

 private:
  FeaturePair* pair_;
  base::Rng rng_;
  std::unique_ptr<TableLoad> load_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_table_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<TableFeature>(pair, rng);
}

}  // namespace moldau::sim
