// How large the response to a request may become, for each row of the API table. The connection
// charges that before the handler runs. On the loop of the connection.
#pragma once

#include <cstddef>
#include <optional>

#include "server/request.h"

namespace moldau::broker {

class ApiContext;

// Nothing for an API that is missing in response_sizes.cc, which a test refuses.
[[nodiscard]] std::optional<ResponseEstimate> estimate_of(ApiContext& shard,
                                                          const Request& request);

// What the responses to the repeated entries of one request may take. Kafka responds to each entry,
// so a small request would take any amount of memory. Further entries get INVALID_REQUEST.
[[nodiscard]] std::size_t repeated_bytes_max(const ApiContext& shard);
// Of one DescribeConfigs. Further resources get INVALID_REQUEST.
[[nodiscard]] std::size_t described_bytes_max(const ApiContext& shard);
// A request for records that is no fetch reads no further batch beyond so many bytes.
[[nodiscard]] std::size_t record_bytes_max(ApiContext& shard);

}  // namespace moldau::broker
