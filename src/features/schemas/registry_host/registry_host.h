// The schema registry of a node: ReadSchemas and ChangeSchemas, and the checks of produced records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

// Less under a memory limit. Three quarters are for the leader's state, and one is for the caches.
inline constexpr std::int64_t kRegistryBytesMax = std::int64_t{512} << 20;

// The memory of one parsed schema with its references, and of all that batches hold beside the
// cache. It is held briefly, so it has no share of its own.
[[nodiscard]] std::size_t built_schema_bytes_max(const BrokerServices& broker);

[[nodiscard]] std::unique_ptr<Feature> make_schema_registry(BrokerServices& broker);

}  // namespace moldau::broker
