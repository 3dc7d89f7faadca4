// Creates the broker feature that gives partitions their remote logs, verifies the object store,
// deletes the objects of deleted topics, and reports health and metrics.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_tier_host(BrokerServices& broker);

}  // namespace moldau::broker
