// How many replicas a new internal topic gets. With moldau.internal.topics.wait.ms, a broker that
// has waited so long for further brokers takes those that there are. Pure; any loop.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "config/layers.h"
#include "metadata/image.h"

namespace moldau::broker {

[[nodiscard]] std::int16_t internal_replicas(std::int32_t wanted, base::Duration waited,
                                             const config::Layers& layers,
                                             const metadata::Image& image);

}  // namespace moldau::broker
