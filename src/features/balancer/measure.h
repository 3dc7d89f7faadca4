// Measures a broker's disks and replicas for the active controller. Loop 0.
#pragma once

#include <optional>

#include "apis/broker_services.h"
#include "balancer/usage.h"
#include "rt/task.h"

namespace moldau::balancer {

// Returns nullopt if the broker lags behind the metadata, or if a disk does not report its space.
rt::Task<std::optional<Usage>> measure_usage(broker::BrokerServices* node, UsageRequest request);
// A measurement keeps new replicas out of directories near the limit. This ends that.
void forget_full_directories(broker::BrokerServices* node);

}  // namespace moldau::balancer
