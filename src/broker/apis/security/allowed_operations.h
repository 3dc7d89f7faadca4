// What the principal may do with a resource, as the bits that clients ask for with
// include_authorized_operations. Any loop. Source: AclEntry.java, supportedOperations() (4.4).
#pragma once

#include <cstdint>
#include <string_view>

#include "server/authorizer.h"
#include "server/request_context.h"

namespace moldau::broker {

class ApiContext;

// Bits of the operations on a resource, by AclOperation's numbers.
inline constexpr std::int32_t kTopicOperations =
    (1 << 3) | (1 << 4) | (1 << 5) | (1 << 6) | (1 << 7) | (1 << 8) | (1 << 10) | (1 << 11);
inline constexpr std::int32_t kGroupOperations =
    (1 << 3) | (1 << 6) | (1 << 8) | (1 << 10) | (1 << 11);
inline constexpr std::int32_t kClusterOperations =
    (1 << 5) | (1 << 7) | (1 << 8) | (1 << 9) | (1 << 10) | (1 << 11) | (1 << 12);

// Those of `all` that are allowed.
[[nodiscard]] std::int32_t allowed_operations(const ApiContext& shard,
                                              const RequestContext& context, ResourceType type,
                                              std::string_view name, std::int32_t all);

}  // namespace moldau::broker
