// Creates the feature that repairs and balances a cluster by reassigning replicas. Broker
// heartbeats drive it, so it has a task only on the active controller. Lives on loop 0.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::balancer {

[[nodiscard]] std::unique_ptr<broker::Feature> make_balancer(broker::BrokerServices& node);

}  // namespace moldau::balancer
