// Sends one FindCoordinator request, for groups or for transactional ids. One loop.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"

namespace moldau::client {

// Kafka's key types.
enum class CoordinatorOf : std::int8_t { kGroup = 0, kTransaction = 1 };

// Each key has its own error code in the response. Those errors are not retried.
inline rt::Task<ClientResult<wire::FindCoordinatorResponse>> find_coordinator(
    Cluster* cluster, CoordinatorOf kind, std::vector<std::string> keys, base::Instant deadline) {
  wire::FindCoordinatorRequest request;
  request.key_type = std::to_underlying(kind);
  request.coordinator_keys = std::move(keys);
  co_return co_await cluster->call_any<wire::FindCoordinatorResponse>(std::move(request), deadline);
}

}  // namespace moldau::client
