// Transactions in the swarm: the tellers and auditors of a Bank.
#pragma once

#include <memory>

#include "base/rng.h"
#include "sim/scenario/swarm_feature.h"

namespace moldau::sim {

[[nodiscard]] std::unique_ptr<SwarmFeature> make_transactions_feature(FeaturePair& pair,
                                                                      base::Rng rng);

}  // namespace moldau::sim
