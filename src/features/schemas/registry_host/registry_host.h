// A node's schema registry: it serves the requests ReadSchemas and ChangeSchemas, and validates
// produced records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

// The registry's memory budget, which is lower on a node with a memory limit. Three quarters are
// for the leader's state, and one quarter is for the caches.
inline constexpr std::int64_t kRegistryBytesMax = std::int64_t{512} << 20;

// Returns the memory limit for one parsed schema with its references. It also limits all parsed
// schemas that batches hold outside the cache. That memory is held briefly, so no part of the
// budget is reserved for it.
[[nodiscard]] std::size_t built_schema_bytes_max(const BrokerServices& broker);

[[nodiscard]] std::unique_ptr<Feature> make_schema_registry(BrokerServices& broker);

}  // namespace moldau::broker
