// Creates the feature that balances a cluster by reassigning replicas. Broker heartbeats drive it,
// so it has no task and no timer while it is off. Lives on loop 0.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::balancer {

[[nodiscard]] std::unique_ptr<broker::Feature> make_balancer(broker::BrokerServices& node);

}  // namespace moldau::balancer
