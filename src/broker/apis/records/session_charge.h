// Counts memory against the request budget for the partitions of a fetch session, which a fetch
// serves without naming them. Each fetch is charged separately, because many fetches may use one
// session at a time, and outlive it. Runs on the loop of the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "apis/api.h"
#include "apis/api_context.h"

namespace moldau::broker {

// Counts the memory for serving all partitions of the fetch session against the request budget: see
// charge_session() in apis/api.h. Idle partitions count too, since they may get records while the
// fetch waits.
[[nodiscard]] inline std::optional<Answer> charge_fetch_session(ApiContext& shard,
                                                                const Request& request,
                                                                std::int32_t session_id) {
  constexpr std::size_t kServedPerSessionByte = 3;
  if (!shard.limits().in_container) return std::nullopt;
  const FetchSession* session = shard.fetch_sessions().find(session_id);
  if (session == nullptr) return std::nullopt;
  return charge_session(shard, request, session->memory_bytes() * kServedPerSessionByte);
}

[[nodiscard]] inline std::optional<Answer> charge_share_session(ApiContext& shard,
                                                                const Request& request,
                                                                std::size_t partitions) {
  constexpr std::size_t kServedPartitionBytes = 512;
  return charge_session(shard, request, partitions * kServedPartitionBytes);
}

}  // namespace moldau::broker
