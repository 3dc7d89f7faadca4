// The audit trail as a feature: each node keeps a trail, and each broker runs a collector.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_audit(BrokerServices& broker);

}  // namespace moldau::broker
