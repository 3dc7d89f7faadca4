// The feature that gives partitions their remote logs, proves the store, deletes the objects of
// deleted topics, and reports.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_tier_host(BrokerServices& broker);

}  // namespace moldau::broker
