// Which partitions the member behind each endpoint runs or keeps a standby of: by this the
// instances of an application find each other for interactive queries. Pure; any loop.
#pragma once

#include <string_view>
#include <vector>

#include "coord/internal/streams_group.h"
#include "coord/internal/streams_layout.h"
#include "wire/streams_group_heartbeat_response.h"

namespace moldau::coord {

// One entry for each member that has an endpoint; as in Kafka, that of `asking` is the last.
[[nodiscard]] std::vector<wire::StreamsGroupHeartbeatResponse::EndpointToPartitions>
partitions_by_endpoint(const StreamsGroup& group, std::string_view asking,
                       const StreamsLayout& layout, const metadata::Image& image);

}  // namespace moldau::coord
