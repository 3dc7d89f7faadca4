// The swarm's feature `registry`: clients register and read schemas, and `_schemas` loses its
// newest records. With `links` its mirror is promoted, and otherwise it has an unclean election.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

// Acknowledged schemas were lost, and new ones have got ids since.
inline constexpr std::string_view kIdsAfterElectionMark = "schema ids after an unclean election";
inline constexpr std::string_view kIdsAfterPromotionMark = "schema ids after a promotion";

// It turns the registry on. Simulated clients call it over Kafka's port.
inline constexpr std::pair<const char*, const char*> kRegistryListener{"moldau.registry.listener",
                                                                       "127.0.0.1:8081"};

[[nodiscard]] std::unique_ptr<SwarmFeature> make_registry_feature(FeaturePair& pair, base::Rng rng);

}  // namespace moldau::sim
