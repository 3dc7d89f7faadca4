// How large the response to a request may become, for the rows of the API table. The connection
// charges that before the handler runs. On the loop of the connection.
#pragma once

#include <cstddef>

#include "server/request.h"

namespace moldau::broker {

class ApiContext;

// A connection may hold so much in any case. Such a request never waits, and needs no closer look.
inline constexpr std::size_t kUnchargedBytesMax = kSmallFrameBytes;

// Values for Api::response_bytes.
namespace sizes {

[[nodiscard]] std::size_t of_topics(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_config_resources(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_configs(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_created_topics(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_acls(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_deleted_acls(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_quotas(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_tokens(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_users(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_groups(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_transactions(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_named_transactions(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_producers(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_records(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_share_offsets(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_metadata(ApiContext& shard, const Request& request);
[[nodiscard]] std::size_t of_offsets(ApiContext& shard, const Request& request);

template <std::size_t kBytes>
[[nodiscard]] std::size_t at_most(ApiContext& /*shard*/, const Request& /*request*/) {
  return kBytes;
}

}  // namespace sizes

// What the responses to the repeated entries of one request may take. Kafka responds to each entry,
// so a small request would take any amount of memory. Further entries get INVALID_REQUEST.
[[nodiscard]] std::size_t repeated_bytes_max(const ApiContext& shard);
// Of one DescribeConfigs. Further resources get INVALID_REQUEST.
[[nodiscard]] std::size_t described_bytes_max(const ApiContext& shard);
// A request for records that is no fetch reads no further batch beyond so many bytes.
[[nodiscard]] std::size_t record_bytes_max(ApiContext& shard);

}  // namespace moldau::broker
