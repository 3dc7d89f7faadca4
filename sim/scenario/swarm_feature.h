// SwarmFeature is how a feature of the product joins a world of the swarm: with settings, a
// workload, episodes of its own, and a checker. A world has two features, one, or none.
//
// The swarm calls the steps below in their order, each for both features in the order of Feature.
// A step that yields false has found a problem, and the world is at its end. Problems go to
// `world.trial().problems()`, and marks to `world.trial().mark()`. A feature is destroyed before
// its world, also after a step that failed. Called from outside the loops.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/swarm_faults.h"

namespace moldau::sim {

class Standby;

enum class Feature : std::uint8_t {
  kTier,
  kTransactions,
  kLookups,
  kForks,
  kQueue,
  kRegistry,
  kLinks,
};

// What the two features of a world share, so that they work on the same topics. It outlives both.
struct FeaturePair {
  Feature first = Feature::kTier;
  Feature second = Feature::kQueue;  // the same as `first` in a world with one feature
  // Added in shape(). A feature appends them to the configs of each topic that its checker reads.
  // Tiering puts `remote.storage.enable` and a short local retention here.
  TopicConfigs topic_configs;
  // Added in begin(): the topics that the earlier feature's clients write until finish().
  std::vector<base::TopicName> topics;
  // Set in attach() by links.
  Standby* standby = nullptr;

  [[nodiscard]] bool has(Feature feature) const { return first == feature || second == feature; }
};

inline constexpr int kSwarmRounds = 2;

class SwarmFeature {
 public:
  SwarmFeature() = default;
  SwarmFeature(const SwarmFeature&) = delete;
  SwarmFeature& operator=(const SwarmFeature&) = delete;
  virtual ~SwarmFeature() = default;

  // Before the world exists. `shape` has what the earlier feature has added.
  virtual void shape(ClusterShape& shape) = 0;
  // The world exists, and no server has started.
  virtual void attach(ClusterWorld& /*world*/) {}
  // The cluster serves. The feature creates its topics and starts its clients.
  [[nodiscard]] virtual bool begin(ClusterWorld& world) = 0;
  // Within a round, about once in four of the swarm's strikes: a fault of the feature's own, which
  // piles on the others. It must not run the world. Yields what ends the fault, or nothing.
  [[nodiscard]] virtual FaultEnd strike() { return {}; }
  // After each round, counted from 0. The cluster is whole before, and the swarm heals it after.
  [[nodiscard]] virtual bool episode(int /*round*/) { return true; }
  // All faults are over. The feature stops its clients and checks what they saw.
  [[nodiscard]] virtual bool finish() = 0;
  // Since finish(), all servers have lost power and have come back. The feature checks again, and
  // leaves no client running.
  [[nodiscard]] virtual bool verify() = 0;
  // The swarm's own producers have ended too, and their records are checked.
  [[nodiscard]] virtual bool epilogue() { return true; }
};

// Each feature has a factory of this type. All its draws come from `rng`.
using MakeFeature = std::unique_ptr<SwarmFeature> (*)(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
