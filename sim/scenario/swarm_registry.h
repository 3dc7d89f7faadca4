// The swarm's feature `registry`: clients register and read schemas, and `_schemas` loses its
// newest records. With `links` its mirror is promoted, and otherwise it has an unclean election.
#pragma once

#include <memory>
#include <utility>

#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

// It turns the registry on. Simulated clients call it over Kafka's port.
inline constexpr std::pair<const char*, const char*> kRegistryListener{"moldau.registry.listener",
                                                                       "127.0.0.1:8081"};

[[nodiscard]] std::unique_ptr<SwarmFeature> make_registry_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
