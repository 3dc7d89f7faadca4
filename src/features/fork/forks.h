// The broker's side of `moldau topic fork`: leaders say where a time lies in their partitions
// (PlanFork), and each replica stages the fork's files (StageFork). An ordinary CreateTopics then
// decides, all at once, that the fork exists.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_forks(BrokerServices& broker);

}  // namespace moldau::broker
