// The schema registry of a node: ReadSchemas and ChangeSchemas, and the checks of produced records.
#pragma once

#include <cstdint>
#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

// Less under a memory limit. Three quarters are for the leader's state, and one is for the caches.
inline constexpr std::int64_t kRegistryBytesMax = std::int64_t{512} << 20;

[[nodiscard]] std::unique_ptr<Feature> make_schema_registry(BrokerServices& broker);

}  // namespace moldau::broker
